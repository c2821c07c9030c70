package sim

import "time"

// jams reports whether what is written waits for the storage.
func (s *server) jams() bool { return s.stuck > s.c.w.now }

// hang has the storage stand still.
func (s *server) hang(until time.Duration) {
	if !s.up || until <= s.stuck {
		return
	}
	s.logf("its storage stands still until %v", until)
	s.stuck = until
	boots := s.boots
	s.c.w.at(until, func() {
		s.awake(func() {
			if s.boots == boots && s.stuck == until {
				s.flow()
			}
		})
	})
}

// flow ends a standstill of the storage: what waited for it is written, whatever
// was set meanwhile.
func (s *server) flow() {
	if s.stuck == 0 || !s.up {
		return
	}
	s.stuck = 0
	s.logf("its storage goes on, for %d commits", len(s.jam))
	later := s.later
	s.later = nil
	s.writeQueued()
	for _, f := range later {
		f()
	}
	for _, l := range s.links {
		l.apply()
	}
}
