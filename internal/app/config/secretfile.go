package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// readSecretFile returns the text of a file that only its owner can access. A file owned by
// root may also be readable by its group: that gives an unprivileged daemon a file it cannot change.
func readSecretFile(path string, limit int) (string, *fault) {
	groups, _ := os.Getgroups() // fails on systems that have no groups
	p := process{user: os.Geteuid(), groups: append([]int{os.Getegid()}, groups...), platform: platformOf(path)}
	text, info, err := textfile.Read(path, limit)
	if err != nil {
		f := unreadable(err)
		if errors.Is(err, fs.ErrPermission) {
			f.remedy = p.remedy(path, p.groups[0])
		} else if info, err := os.Stat(path); err == nil && info.IsDir() {
			f.remedy = "name a file in this directory; Kubernetes mounts one file per key of a Secret"
		}
		return "", f
	}
	r := rights{mode: info.Mode().Perm()}
	r.owner, r.group, r.known = ownerOf(info)
	if problem, remedy := r.problem(path, p); problem != "" {
		return "", &fault{problem, remedy}
	}
	return text, nil
}

// rights are the permissions of a file. Owner and group are meaningful if known.
type rights struct {
	mode         fs.FileMode
	owner, group int
	known        bool
}

// process is the reader of a file. Its primary group comes first.
type process struct {
	user     int
	groups   []int
	platform platform
}

// platform is what mounted a secret. Mounts are read-only, so chmod is no remedy there.
type platform uint8

const (
	plainFile platform = iota
	kubernetes
	docker
)

func platformOf(path string) platform {
	_, err := os.Lstat(filepath.Join(filepath.Dir(path), "..data"))
	switch {
	case err == nil:
		return kubernetes
	case !strings.HasPrefix(strings.TrimPrefix(path, "/var"), "/run/secrets/"):
		return plainFile
	case os.Getenv("KUBERNETES_SERVICE_HOST") != "": // a subPath mount has no ..data
		return kubernetes
	}
	return docker
}

// remedy says how to make a secret readable by a group of the process and by nobody else.
func (p process) remedy(path string, group int) string {
	pod := fmt.Sprintf("set defaultMode: 0440 on the Secret's volume and fsGroup: %d in the pod's securityContext", group)
	commands := fmt.Sprintf("chown 0:%d %s; chmod 640 %[2]s", group, human.ShellWord(path))
	switch p.platform {
	case kubernetes:
		return "in Kubernetes " + pod
	case docker:
		return fmt.Sprintf(`%s (with Docker Compose, do this to the source file on the host; `+
			`with Swarm, give the service's secret uid: "%d" and mode: 0400)`, commands, p.user)
	}
	return commands + " (in Kubernetes " + pod + ")"
}

func (f rights) problem(path string, p process) (text, remedy string) {
	allowed := fs.FileMode(0o700)
	if f.known && f.owner == 0 {
		allowed = 0o740
	}
	if f.mode&^allowed == 0 {
		return "", ""
	}
	text = fmt.Sprintf("other users can access this file: its mode is %04o", f.mode)
	if !f.known || f.owner == p.user && p.platform == plainFile {
		return text, "chmod 600 " + human.ShellWord(path)
	}
	group := f.group
	if !slices.Contains(p.groups, group) {
		group = p.groups[0]
	}
	return fmt.Sprintf("%s, its owner user %d, its group %d", text, f.owner, f.group), p.remedy(path, group)
}
