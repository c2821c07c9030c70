package report

import (
	"cmp"
	"regexp"
	"strings"
)

// Step is a part of a remedy: some sentences, and the commands that they introduce.
type Step struct {
	Text     string
	Commands []string
}

// A remedy is one line, because it is also a field in JSON and in the log. A colon introduces each command that is to be set apart.
// A lockstepctl command ends with its sentence, and SQL ends the remedy.
const (
	ctlCommand = `(?P<command>lockstepctl(?: [\w./=:'-]*[\w'])+)(?P<where> \(on the primary monitor [^)]*\))?(?:\. |$)`
	sqlVerb    = `(?:ALTER|CHANGE|EXECUTE|GRANT|KILL|REPAIR|RESET|SELECT|SET|START|STOP)`
	sqlWord    = `(?:[A-Z_]+|\w+=\w+|\d+|'\w*'|\*\.\*|…|\x60\w+\x60\.\x60\w+\x60,?)`
	// plainSQL has no ordinary word, so it may be followed by the name of its server.
	plainSQL = `(?P<command>` + sqlVerb + `(?:;? ` + sqlWord + `)+)(?P<where> on \S+)?$`
	// anySQL ends with a semicolon, or with a comment that names its server.
	anySQL = `(?P<command>` + sqlVerb + ` .*;(?: -- .*)?)$`
)

var (
	commandInRemedy = regexp.MustCompile(`(?:^|: )(?:` + ctlCommand + `|` + plainSQL + `|` + anySQL + `)`)
	// nextNumber matches the end of a sentence before a numbered step.
	nextNumber = regexp.MustCompile(`\. [1-9]\. [A-Z]`)
	// needsNoFullStop matches a text that has one, or whose last clause has a command, a setting or a path that the operator might copy.
	needsNoFullStop = regexp.MustCompile(`(?:(?:lockstepctl |SET |[A-Z]{4,} |[=/])[^,;:)]*|[A-Z]{4,}|; -- on \S+|[.:])$`)
)

// Steps splits the remedy of a diagnosis into its sentences and its commands. It leaves out no word.
func (d Diagnosis) Steps() (steps []Step) {
	if d.Command != "" {
		return []Step{{Text: d.Action, Commands: []string{d.Command}}}
	}
	rest := d.Action
	for at := commandInRemedy.FindStringSubmatchIndex(rest); at != nil; at = commandInRemedy.FindStringSubmatchIndex(rest) {
		part := func(name string) string { return string(commandInRemedy.ExpandString(nil, "$"+name, rest, at)) }
		text := cmp.Or(rest[:at[0]], "Run")
		for next := nextNumber.FindStringIndex(text); next != nil; next = nextNumber.FindStringIndex(text) {
			steps, text = append(steps, Step{Text: text[:next[0]+1]}), text[next[0]+2:]
		}
		steps = append(steps, Step{Text: text + part("where") + ":", Commands: []string{part("command")}})
		rest = rest[at[1]:]
	}
	if rest = strings.TrimSpace(rest); rest == "" {
		return steps
	}
	if !needsNoFullStop.MatchString(rest) {
		rest += "."
	}
	return append(steps, Step{Text: rest})
}
