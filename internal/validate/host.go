package validate

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Host finds what this process could not do for a policy. Otherwise that would show only after a failure of the
// primary. The findings are warnings, because the host can be mended meanwhile.
func Host(p operation.Policy) []Finding {
	var k checker
	if p.SalvageDir != "" {
		if err := tryWriting(p.SalvageDir); err != nil {
			k.add(Doubtful, "salvage_dir", "no former primary can be healed, because "+p.SalvageDir+" cannot be written: "+err.Error(),
				"create it for the user that runs the monitor, or choose another directory")
		}
	}
	program := func(key string, command []string) {
		if len(command) == 0 {
			return
		}
		if err := Program(command[0]); err != nil {
			k.add(Doubtful, key, err.Text, err.Remedy)
		}
	}
	program("fence_command", p.FenceCommand)
	program("rebuild_command", p.RebuildCommand)
	program("restart_command", p.RestartCommand)
	return k.found
}

// tryWriting leaves nothing behind. A directory that does not exist yet depends on its parent.
func tryWriting(dir string) error {
	file, err := os.CreateTemp(dir, ".lockstep-*")
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return tryWriting(parent)
	}
	if err != nil {
		return withoutPath(err)
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}

// Program checks that a program can be run. The error does not repeat the name, which may include a password by mistake.
func Program(name string) *syntax.Error {
	_, err := exec.LookPath(name)
	if err == nil {
		return nil
	}
	if failure, ok := errors.AsType[*exec.Error](err); ok {
		err = failure.Err
	}
	remedy := "give the path of an existing program"
	switch {
	case errors.Is(err, fs.ErrPermission):
		remedy = "let the user that runs the monitor execute it"
	case strings.Contains(name, " "):
		remedy = "write the program and each argument as a separate string"
	}
	return &syntax.Error{Text: "the program cannot be run: " + withoutPath(err).Error(), Remedy: remedy}
}

func withoutPath(err error) error {
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return failure.Err
	}
	return err
}
