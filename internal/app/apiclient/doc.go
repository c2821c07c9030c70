// Package apiclient owns how lockstepctl talks to the daemons: which ones it asks, with which credentials, which of them gets
// a command, and what it means that one does not answer.
package apiclient
