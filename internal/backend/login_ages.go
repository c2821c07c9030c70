package backend

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// LoginAges tells when a server's IO thread started and when passwords were changed there. MariaDB does not show
// a replica's password, but a thread that started after the last change and is connected has the current one.
type LoginAges struct {
	// Thread is the connection id of the newest IO thread, zero for none. It started before StartedBy.
	Thread    uint64
	StartedBy time.Duration
	// Changes are by user name. There are none if the monitor may not read the grant tables.
	Changes map[string]PasswordChange
}

// PasswordChange is the last change of the password of any account with a certain user name.
type PasswordChange struct {
	// Stamp is the server's record of it. It happened no earlier than After.
	Stamp int64
	After time.Duration
}

// LoginAges asks a server on a side connection. The instants are on the monitor's clock. It is for package monitor.
func (f *Fleet) LoginAges(ctx context.Context, server string, flavor topology.Flavor, users []string) (LoginAges, error) {
	const applies = "COMMAND IN ('Slave_SQL','Slave_worker')"
	thread := "COMMAND='Slave_IO' OR " + applies
	stamp, table := "CAST(JSON_VALUE(Priv,'$.password_last_changed') AS SIGNED)", "mysql.global_priv"
	if flavor == topology.MySQL {
		thread = "USER='system user' AND STATE REGEXP 'to send event|^Queueing|relay log space'"
		stamp, table = "UNIX_TIMESTAMP(password_last_changed)", "mysql.user"
	}
	p := f.prober(server)
	users = append(slices.Clip(users), p.srv.User)
	names := make([]string, len(users))
	for i, user := range users {
		names[i] = sqlquote.String(user)
	}
	threads := "SELECT ID, TIME, " + applies + " AS applies FROM information_schema.PROCESSLIST WHERE " + thread + " ORDER BY ID DESC"
	sent := f.cfg.Now()
	tables, err := f.Look(ctx, server, threads+";"+shortLockWait+";SELECT User, MAX("+stamp+") AS stamp, UNIX_TIMESTAMP() AS clock FROM "+
		table+" WHERE User IN ("+strings.Join(names, ",")+") GROUP BY User")
	if Code(err) == sqlcode.TableAccessDenied {
		tables, err = f.Look(ctx, server, threads)
	}
	if err != nil {
		return LoginAges{}, err
	}
	ages := parseLoginAges(tables, sent, f.cfg.Now())
	own := ages.Changes[p.srv.User].Stamp
	if before := p.passwordStamp.Swap(own); before != 0 && before != own {
		p.side.expire(f.cfg.Now()) // the next query tests the monitor's password
	}
	return ages, nil
}

// parseLoginAges allows for servers that count whole seconds.
func parseLoginAges(tables []sqlrows.Table, sent, done time.Duration) LoginAges {
	ages := LoginAges{Changes: map[string]PasswordChange{}}
	number := func(r sqlrows.Row, column string) int64 {
		n, _ := strconv.ParseInt(r.String(column), 10, 64) // NULL counts as zero
		return n
	}
	// MariaDB 11.8 resets the TIME of an IO thread at every event, but the thread is older than any with a higher id.
	var age int64
	for i := 0; len(tables) > 0 && i < len(tables[0].Rows); i++ {
		r := tables[0].Row(i)
		age = max(age, number(r, "TIME"))
		if number(r, "applies") == 0 {
			ages.Thread, _, _ = r.Uint("ID")
			ages.StartedBy = done - time.Duration(age-1)*time.Second
			break
		}
	}
	for i := 0; len(tables) > 1 && i < len(tables[1].Rows); i++ {
		r := tables[1].Row(i)
		// No thread could be newer than a change that a wrong clock has put in the future.
		if stamp, clock := number(r, "stamp"), number(r, "clock"); stamp > 0 && stamp <= clock {
			ages.Changes[r.String("User")] = PasswordChange{stamp, sent - time.Duration(clock-stamp+1)*time.Second}
		}
	}
	return ages
}
