//go:build linux || darwin || freebsd

package datacopy

import (
	"os"
	"syscall"
)

// room is the free space beyond diskReserve, or beyond a tenth of a small disk.
func room(f *os.File) (bytes float64, known bool) {
	var fs syscall.Statfs_t
	if syscall.Fstatfs(int(f.Fd()), &fs) != nil || fs.Blocks == 0 {
		return 0, false // a write fails when it is full
	}
	block := float64(fs.Bsize)
	return float64(fs.Bavail)*block - min(diskReserve, float64(fs.Blocks)*block/10), true
}
