package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// maxBody bounds what is read of an answer.
const maxBody = 64 << 20

// Client speaks the HTTP API of one lockstepd.
type Client struct {
	base  string
	token string
	http  *http.Client
	// only is the file of --config, to whose clusters the client is confined; nil for none.
	only *config.File
	// others are the lockstepd of other sites, which are asked too: see daemons.go.
	others []*Client
	// listedIn is the flag, variable or file in which the user changes the list of daemons.
	listedIn string
	// fromFile is true if lockstepctl.toml has given the address.
	fromFile bool
	// leads are, by cluster, those whose monitor is the primary one, as far as was seen.
	leads map[string]*Client
}

// New checks the URLs, which commas separate; "host:port" means http.
func New(servers string, with Access) (*Client, error) {
	var first *Client
	for server := range strings.SplitSeq(servers, ",") {
		c, err := newDaemon(strings.TrimSpace(server), with)
		if err != nil {
			return nil, err
		}
		if first == nil {
			first = c
			continue
		}
		first.others = append(first.others, c)
	}
	return first, nil
}

func baseURL(server string) string {
	text := strings.TrimRight(strings.TrimSpace(server), "/")
	if !strings.Contains(text, "://") {
		return "http://" + text
	}
	return text
}

func newDaemon(server string, with Access) (*Client, error) {
	text := baseURL(server)
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil, cmderr.Usagef("server %q is not a URL like %s", server, DefaultServer)
	}
	c := &Client{base: text, listedIn: serverFlag}
	if c.token, err = with.token(); err != nil {
		return nil, err
	}
	config, err := with.tls()
	if err != nil {
		return nil, err
	}
	switch {
	case u.Scheme == "http" && config != nil:
		return nil, cmderr.Usagef("--ca, --cert and --key are for TLS, but %s is not: write https://", text)
	case u.Scheme == "http" && c.token != "" && !onHost(u.Hostname()):
		return nil, cmderr.Usagef("the token would cross the network in the clear: write https:// in place of %s", text)
	}
	t := http.DefaultTransport
	if std, ok := t.(*http.Transport); ok && config != nil {
		std = std.Clone()
		std.TLSClientConfig = config
		t = std
	}
	c.http = &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return c, nil
}

func (c *Client) clusters(ctx context.Context) ([]monitor.View, error) {
	var body struct {
		Clusters []monitor.View `json:"clusters"`
	}
	if err := c.do(ctx, http.MethodGet, "/v1/clusters", nil, &body); err != nil {
		return nil, err
	}
	return c.admitted(body.Clusters)
}

func (c *Client) cluster(ctx context.Context, name string) (monitor.View, error) {
	var view monitor.View
	if err := c.do(ctx, http.MethodGet, "/v1/clusters/"+url.PathEscape(name), nil, &view); err != nil {
		return view, err
	}
	return view, c.admit(view)
}

func (c *Client) command(ctx context.Context, cluster string, cmd monitor.Command) (monitor.Reply, error) {
	var reply monitor.Reply
	if err := c.verify(ctx, cluster); err != nil {
		return reply, err
	}
	if err := c.checkPrivate(cmd); err != nil {
		return reply, err
	}
	err := c.do(ctx, http.MethodPost, "/v1/clusters/"+url.PathEscape(cluster)+"/commands", cmd, &reply)
	var p *Problem
	switch {
	case errors.As(err, &p):
		p.action = cmd.Action
		if p.Status >= http.StatusInternalServerError && p.Code == "failed" && !cmd.DryRun {
			return reply, fmt.Errorf("%w; %s", err, notKnown)
		}
	case errors.Is(err, ErrLost) && !cmd.DryRun:
		return reply, fmt.Errorf("%w; %s", err, notKnown)
	}
	return reply, err
}

// notKnown is said of commands to which there was no answer.
const notKnown = "it is not known whether the command was executed: see lockstepctl history and explain"

func (c *Client) operations(ctx context.Context, cluster string) ([]operation.Record, error) {
	if err := c.verify(ctx, cluster); err != nil {
		return nil, err
	}
	var body struct {
		Operations []operation.Record `json:"operations"`
	}
	err := c.do(ctx, http.MethodGet, "/v1/clusters/"+url.PathEscape(cluster)+"/operations", nil, &body)
	return body.Operations, err
}

func (c *Client) operation(ctx context.Context, cluster, id string) (operation.Record, error) {
	var rec operation.Record
	if err := c.verify(ctx, cluster); err != nil {
		return rec, err
	}
	err := c.do(ctx, http.MethodGet, "/v1/clusters/"+url.PathEscape(cluster)+"/operations/"+url.PathEscape(id), nil, &rec)
	return rec, err
}

// ErrUnreached marks that there was no connection: nothing was sent.
var ErrUnreached = errors.New("not reached")

// ErrLost marks that a request may have arrived though there is no answer.
var ErrLost = errors.New("no answer")

// Problem is what lockstepd answers instead of what was asked for.
type Problem struct {
	api.Problem
	// Status is the HTTP status code.
	Status int
	// action is what was commanded, "" for queries.
	action monitor.Action
}

func (p *Problem) Error() string {
	if len(p.Refusals) > 0 {
		return string(p.action) + " is refused; nothing was done"
	}
	return p.Problem.Error
}

// Is tells that a command was not carried out, and that the command line was not wrong.
func (p *Problem) Is(target error) bool {
	return target == cmderr.ErrRefused && p.Status == http.StatusConflict
}

// do makes a request; send is nil for none.
func (c *Client) do(ctx context.Context, method, path string, send, into any) error {
	var content io.Reader
	if send != nil {
		b, err := json.Marshal(send)
		if err != nil {
			return err
		}
		content = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, content)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if send != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return c.unreachable(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return c.unreachable(err)
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusAccepted {
		return c.refused(resp, body)
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%s%s did not return a lockstepd response: %w", c.base, path, err)
	}
	return nil
}

// refused makes an error of an answer that is not 200 or 202.
func (c *Client) refused(resp *http.Response, body []byte) error {
	p := &Problem{Status: resp.StatusCode}
	if err := json.Unmarshal(body, &p.Problem); err == nil && p.Problem.Error != "" {
		if resp.StatusCode == http.StatusUnauthorized {
			p.Problem.Error += "; give --token-file or " + TokenEnv
		}
		return p
	}
	if bytes.Contains(body, []byte("HTTP request to an HTTPS server")) {
		return fmt.Errorf("lockstepd at %s uses TLS; give --server with https://, or run lockstepctl as a user who may read %s", c.base, clientfile.System)
	}
	text := fmt.Sprintf("%s answers %s; is it lockstepd?", c.base, resp.Status)
	if resp.StatusCode >= http.StatusInternalServerError {
		return cmderr.Mark(ErrLost, text)
	}
	return errors.New(text)
}

// unreachable says why there is no answer.
func (c *Client) unreachable(err error) error {
	hint := "is it running? give --server or " + ServerEnv
	if c.fromFile {
		hint = "is it running? the daemons are listed in " + c.listedIn
	}
	var netErr net.Error
	var urlErr *url.Error
	var text string
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		text = fmt.Sprintf("cannot reach lockstepd at %s; %s", c.base, hint)
	case errors.As(err, &netErr) && netErr.Timeout():
		text = fmt.Sprintf("lockstepd at %s does not answer in time; give a longer --timeout", c.base)
	case errors.Is(err, context.Canceled):
		text = "interrupted before lockstepd has answered"
	case errors.As(err, &urlErr) && strings.Contains(urlErr.Err.Error(), "HTTP response to HTTPS client"):
		text = fmt.Sprintf("%s does not use TLS: write http://", c.base)
	case errors.As(err, &urlErr) && strings.Contains(urlErr.Err.Error(), "certificate"):
		text = fmt.Sprintf("the certificate of %s is not accepted: %v; see --ca", c.base, urlErr.Err)
	case errors.As(err, &urlErr):
		text = fmt.Sprintf("cannot reach lockstepd at %s: %v; %s", c.base, urlErr.Err, hint)
	default:
		text = fmt.Sprintf("cannot read the answer of lockstepd at %s: %v", c.base, err)
	}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "dial" {
		return cmderr.Mark(ErrUnreached, text)
	}
	return cmderr.Mark(ErrLost, text)
}

// checkPrivate keeps a password off an unencrypted network.
func (c *Client) checkPrivate(cmd monitor.Command) error {
	if u, err := url.Parse(c.base); cmd.Login != nil && (err != nil || u.Scheme == "http" && !onHost(u.Hostname())) {
		return cmderr.Usagef("the password would cross the network in the clear: run the command on the host of %s, or use https://",
			c.base)
	}
	return nil
}
