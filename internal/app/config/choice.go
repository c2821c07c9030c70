package config

import "strings"

// choose returns the choice that s names, ignoring letter case and the difference between - and _.
func choose(choices []string, s string) (string, bool) {
	s = strings.ReplaceAll(strings.TrimSpace(s), "-", "_")
	for _, c := range choices {
		if strings.EqualFold(strings.ReplaceAll(c, "-", "_"), s) {
			return c, true
		}
	}
	return "", false
}

// flagChoice reads a word that a boolean key accepts besides true and false.
func (r *reader) flagChoice(k *key, s string) (string, *fault) {
	s, f := r.expand(s)
	if f != nil {
		return "", f
	}
	if choice, ok := choose(k.choices, s); ok {
		return choice, nil
	}
	return "", &fault{text: "unknown value", remedy: `write "` + strings.Join(k.choices, `", "`) + `", or true or false without quotes`}
}
