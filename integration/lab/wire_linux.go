package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// wire connects a host to the switch through this process: two tap devices, between
// which frames are copied, late or not at all. It does what netem does, which many
// kernels lack.
type wire struct {
	ends [2]*os.File
	wg   sync.WaitGroup

	mu    sync.Mutex
	delay time.Duration
	loss  float64
	rng   *rand.Rand
}

// frame is one on its way.
type frame struct {
	due  time.Time
	data []byte
}

// wireFrames is how many frames may be under way in one direction.
const wireFrames = 4096

// wire makes the host's eth0 and its port at the switch.
func (n *network) wire(ctx context.Context, h *host) error {
	w := &wire{}
	n.wires = append(n.wires, w)
	for i, end := range []struct{ ns, name string }{{h.ns, "eth0"}, {n.hub, h.port()}} {
		name := fmt.Sprintf("lab%d-%d", os.Getpid()%100000, 2*len(n.wires)+i)
		f, err := openTap(name)
		if err != nil {
			return err
		}
		w.ends[i] = f
		if err := ip(ctx, "link", "set", name, "netns", end.ns, "name", end.name); err != nil {
			return err
		}
	}
	for i := range w.ends {
		frames := make(chan frame, wireFrames)
		w.wg.Go(func() { w.read(w.ends[i], frames) })
		w.wg.Go(func() { w.write(w.ends[1-i], frames) })
	}
	return nil
}

func openTap(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	req, err := unix.NewIfreq(name)
	if err == nil {
		req.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create device %s: %w", name, err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// set changes what the wire does to each frame, in each direction.
func (w *wire) set(delay time.Duration, loss float64, seed uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay, w.loss, w.rng = delay, loss, rand.New(rand.NewPCG(seed, 1))
}

// fate says when a frame is to arrive, or that it is lost.
func (w *wire) fate(now time.Time) (due time.Time, lost bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return now.Add(w.delay), w.loss > 0 && w.rng.Float64() < w.loss
}

func (w *wire) read(from *os.File, frames chan<- frame) {
	defer close(frames)
	buf := make([]byte, 1<<16)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return // it was closed
		}
		due, lost := w.fate(time.Now())
		if lost {
			continue
		}
		select {
		case frames <- frame{due, append([]byte(nil), buf[:n]...)}:
		default: // too many: the next is lost, as in a switch
		}
	}
}

func (w *wire) write(to *os.File, frames <-chan frame) {
	for f := range frames {
		if wait := time.Until(f.due); wait > 0 {
			time.Sleep(wait) // what a delay is
		}
		_, _ = to.Write(f.data) // a device that is down takes none
	}
}

func (w *wire) close() error {
	var problems []error
	for _, f := range w.ends {
		if f != nil {
			problems = append(problems, f.Close())
		}
	}
	w.wg.Wait()
	return errors.Join(problems...)
}
