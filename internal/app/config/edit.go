package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// AddKeys inserts lines at the top of a cluster's table in a configuration file. The file is replaced only if the
// result loads, and keeps its owner and mode.
func AddKeys(path, cluster string, lines []string, env func(string) (string, bool)) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	header := regexp.MustCompile(`(?m)^[\x{feff} \t]*\[\s*cluster\s*\.\s*["']?` + regexp.QuoteMeta(cluster) + `["']?\s*\][^\r\n]*(\r?\n)`)
	found := header.FindAllSubmatchIndex(text, 2)
	if len(found) != 1 {
		return fmt.Errorf("the line [cluster.%s] was not found exactly once", cluster)
	}
	end, newline := found[0][1], string(text[found[0][2]:found[0][3]])
	text = slices.Concat(text[:end], []byte(strings.Join(lines, newline)+newline), text[end:])
	if _, err := Parse(path, text, env); err != nil {
		return err
	}
	return ReplaceFile(path, text)
}

// ReplaceFile gives a file a new content at once or not at all, and keeps its owner, its mode and the symbolic links to it.
func ReplaceFile(path string, text []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	next, err := os.CreateTemp(filepath.Dir(path), ".lockstep-*")
	if err != nil {
		return err
	}
	defer os.Remove(next.Name())
	_, err = next.Write(text)
	if err = errors.Join(err, next.Sync(), next.Close(), giveAccess(next.Name(), info, fs.ModePerm)); err != nil {
		return err
	}
	return os.Rename(next.Name(), path)
}

// ShareSecret lets those read a new secret file who can read another file, as far as the rules for secret files allow.
func ShareSecret(path, like string) error {
	info, err := os.Stat(like)
	if err != nil {
		return err
	}
	if user, _, known := ownerOf(info); known && user == 0 {
		return giveAccess(path, info, 0o640)
	}
	return giveAccess(path, info, 0o600)
}

func giveAccess(path string, like fs.FileInfo, atMost fs.FileMode) error {
	if user, group, known := ownerOf(like); known {
		if err := os.Chown(path, user, group); err != nil {
			return err
		}
	}
	return os.Chmod(path, like.Mode()&atMost)
}
