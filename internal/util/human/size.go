package human

import "fmt"

// Size formats a number of bytes.
func Size(n uint64) string {
	const unit = 1 << 10
	if n < unit<<10 {
		return fmt.Sprintf("%d KiB", n/unit)
	}
	value, prefix := float64(n)/(unit<<10), 0
	for value >= unit && prefix < 2 {
		value /= unit
		prefix++
	}
	return fmt.Sprintf("%.1f %s", value, [...]string{"MiB", "GiB", "TiB"}[prefix])
}
