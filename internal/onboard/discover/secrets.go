package discover

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/lockstep-ha/lockstep/internal/config"
)

// NewAccount returns an account whose password is in dir/USER.password. It generates the password
// unless the file exists: servers may already use that one.
func NewAccount(dir, user string) (Account, error) {
	a := Account{User: user, PasswordFile: filepath.Join(dir, user+".password")}
	err := generate(a.PasswordFile)
	if errors.Is(err, fs.ErrExist) {
		_, err = config.ReadPassword(a.PasswordFile)
	} else if err != nil {
		err = fmt.Errorf("%w; choose a directory that you may write to", err)
	}
	return a, err
}

func generate(path string) error {
	// The prefix satisfies password validation plugins. MySQL replicas accept at most 32 characters.
	return config.WritePassword(path, config.Secret(fmt.Sprintf("Ls1-%.26s", rand.Text())))
}
