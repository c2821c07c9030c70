package binaries

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

const switchoverUnit = "deploy/systemd/lockstep-switchover@.service"

// execStop matches a line that needs no more of systemd's syntax than %i.
var execStop = regexp.MustCompile(`(?m)^ExecStop=-?/usr/bin/lockstepctl ((?:[\w =.-]|%i)+)$`)

// StopHook returns the arguments with which the working tree's unit runs lockstepctl before a server stops.
func StopHook(ctx context.Context, server string) ([]string, error) {
	mod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOMOD: %w", err)
	}
	unit, err := os.ReadFile(filepath.Join(filepath.Dir(strings.TrimSpace(string(mod))), switchoverUnit))
	if err != nil {
		return nil, err
	}
	found := execStop.FindSubmatch(unit)
	if found == nil || strings.Count(string(unit), "\nExecStop=") != 1 {
		return nil, fmt.Errorf("%s must have one ExecStop line, which runs lockstepctl with plain arguments", switchoverUnit)
	}
	return strings.Fields(strings.ReplaceAll(string(found[1]), "%i", server)), nil
}

// NotifySocket takes the notifications of daemons. A daemon that has such a socket tells its peers before it stops.
type NotifySocket struct{ *net.UnixConn }

// ListenForNotifications opens a NotifySocket. It keeps none of the listeners that a daemon sends, because none survives a reboot.
func ListenForNotifications(path string) (NotifySocket, error) {
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		return NotifySocket{}, err
	}
	go func() {
		for message := make([]byte, 4096); ; {
			if _, err := conn.Read(message); err != nil {
				return
			}
		}
	}()
	return NotifySocket{conn}, nil
}

// Variable is the entry for a daemon's environment.
func (s NotifySocket) Variable() string { return "NOTIFY_SOCKET=" + s.LocalAddr().String() }
