package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

func isStdin(path string) bool { return path == "-" || path == "/dev/stdin" }

// lasting reports whether a path can be read again by another process, unlike a pipe.
func lasting(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular() && !isStdin(path) && !strings.HasPrefix(path, "/dev/fd/")
}

func (a *app) readPasswordFile(ctx context.Context, path string) (password config.Secret, err error) {
	info, statErr := os.Stat(path)
	switch {
	case isStdin(path) && a.asks:
		return a.promptPassword(ctx, "the account")
	case isStdin(path) || statErr == nil && info.Mode()&os.ModeNamedPipe != 0:
		var text string
		if text, err = a.readStream(ctx, path, config.MaxPassword); err == nil {
			password, err = config.ParsePassword(path, text)
		}
	default:
		password, err = config.ReadPassword(path)
	}
	if err != nil {
		return "", usagef("--password-file %v", err)
	}
	if text := password.Reveal(); strings.TrimSpace(text) != text {
		fmt.Fprintln(a.stderr, "warning: the password starts or ends with white space, which counts as part of it")
	}
	return password, nil
}

// readStream reads a file, a pipe or standard input.
func (a *app) readStream(ctx context.Context, path string, limit int) (string, error) {
	raw, err := interruptible(ctx, func() ([]byte, error) {
		in := a.stdin
		if !isStdin(path) {
			f, err := os.Open(path)
			if err != nil {
				return nil, err
			}
			defer func() { _ = f.Close() }()
			in = f
		}
		return io.ReadAll(io.LimitReader(in, int64(limit)+1))
	})
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(raw, limit)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// promptPassword reads one line from standard input, without echo on a terminal.
func (a *app) promptPassword(ctx context.Context, user string) (config.Secret, error) {
	read := func() ([]byte, error) {
		return bufio.NewReader(io.LimitReader(a.stdin, config.MaxPassword)).ReadBytes('\n')
	}
	if f, ok := a.stdin.(*os.File); ok && a.asks {
		fd := int(f.Fd())
		state, err := term.GetState(fd)
		if err != nil {
			return "", fmt.Errorf("cannot ask for the password: %w", err)
		}
		fmt.Fprintf(a.stderr, "Password of %s: ", clean(user))
		defer func() {
			_ = term.Restore(fd, state) // an interrupt leaves the echo off
			fmt.Fprintln(a.stderr)
		}()
		read = func() ([]byte, error) { return term.ReadPassword(fd) }
	}
	line, err := interruptible(ctx, read)
	if errors.Is(err, io.EOF) && len(line) == 0 {
		return "", usagef("standard input has no password: use a terminal, a pipe or --password-file")
	} else if err != nil && !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("cannot read the password: %w", err)
	}
	return config.Secret(strings.TrimRight(string(line), "\r\n")), nil
}

// interruptible gives up on a blocked read when the command is interrupted.
func interruptible(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var text []byte
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = read()
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil, errors.New("interrupted")
	case err := <-done:
		return text, err
	}
}
