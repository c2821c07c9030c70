//go:build !linux && !darwin && !freebsd

package datacopy

import "os"

func room(*os.File) (bytes float64, known bool) { return 0, false }
