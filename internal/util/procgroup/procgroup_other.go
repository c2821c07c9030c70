//go:build !unix

package procgroup

import "os/exec"

// Isolate does nothing on systems without process groups.
func Isolate(*exec.Cmd) {}

// Kill kills the command itself.
func Kill(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
