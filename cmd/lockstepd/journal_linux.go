package main

import (
	"fmt"
	"os"
	"syscall"
)

// streamID returns the device and inode of a file in the form of JOURNAL_STREAM; "" if they are unknown.
func streamID(file *os.File) string {
	if info, err := file.Stat(); err == nil {
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			return fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
		}
	}
	return ""
}
