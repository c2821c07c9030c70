package fakedb

import "strings"

// sum reads a value, or integers with plus signs between them.
func (p *parser) sum() (expr, *sqlError) {
	first, err := p.primary()
	if err != nil || !p.words("+") {
		return first, err
	}
	rest, err := p.sum()
	return func(ss *session, row map[string]value) (value, *sqlError) {
		a, err := first(ss, row)
		if err != nil {
			return a, err
		}
		b, err := rest(ss, row)
		return integer(a.n + b.n), err
	}, err
}

// branches reads the rest of CASE WHEN condition THEN 1 ... END, which stops at the first condition that holds.
func (p *parser) branches() (expr, *sqlError) {
	var conditions []expr
	for p.words("WHEN") {
		condition, err := p.expr()
		if err != nil {
			return nil, err
		}
		if !p.words("THEN", "1") {
			return nil, p.bad()
		}
		conditions = append(conditions, condition)
	}
	if !p.words("END") {
		return nil, p.bad()
	}
	return func(ss *session, row map[string]value) (value, *sqlError) {
		for _, condition := range conditions {
			if v, err := condition(ss, row); err != nil || !v.null && v.num() != 0 {
				return integer(1), err
			}
		}
		return null(kindInt), nil
	}, nil
}

func coalesce(_ *session, args []value) (value, *sqlError) {
	for _, a := range args {
		if !a.null {
			return a, nil
		}
	}
	return null(kindString), nil
}

func concatWS(_ *session, args []value) (value, *sqlError) {
	var parts []string
	for _, a := range args[1:] {
		if !a.null {
			parts = append(parts, a.text())
		}
	}
	return str(strings.Join(parts, args[0].text())), nil
}
