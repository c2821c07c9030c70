//go:build !linux

package main

import "os"

// streamID returns "", because only Linux has a journal.
func streamID(*os.File) string { return "" }
