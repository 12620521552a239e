"""Known mistakes: what is replaced in the program's text, and by what disturbances it comes out. The seeds have to find each."""
from disturbances import all_die, all_leave, dies_unheard, drops_out, is_cut_off, link_is_cut, server_dies, stands_still

order = "(-(table[name]['seqno'] or 0), not table[name].get('last'), name)"
planted = {
    'the oldest data begins': ([(order, order.replace('-(', '(', 1))], None),
    'the first by name begins': ([(order, 'name')], None),
    'another than the last to leave begins': ([(order, "(-(table[name]['seqno'] or 0), name)")], [all_leave, is_cut_off]),
    'two of equal data begin': ([(order, "(-(table[name]['seqno'] or 0), name != me)")], None),
    'one begins without having heard of everybody': ([('if missing and not', 'if len(missing) * 2 > len(names) and not')], None),
    'one that runs is taken for one that waits': ([("if peer['phase'] == 'waits'}", "if peer['position']}")], [server_dies, all_die]),
    'the mark of the last to leave is not read': ([("'safe_to_bootstrap: 1' in", "'safe_to_bootstrap' in")], None),
    'a number that is a minute old is believed': ([('and time.monotonic() < sure_at', 'and False')], [dies_unheard]),
    'a position from before a restart is used': (
        [
            ('    failures = 0\n', '    failures, position = 0, None\n'),
            ('        position = find()\n', "        position = position if position and position['seqno'] else find()\n"),
        ],
        None,
    ),
    'nobody steps down where most are gone': ([('is_needed = cut_off > 30 and', 'is_needed = False and')], None),
    'one that has dropped out stays out': ([('if left_out == 60', 'if False')], [drops_out]),
    'one that was left alone waits for nobody': ([('(waiting or count() == 1)', 'waiting')], [server_dies]),
    'one takes over without having heard of all': ([('is_first and all_known', 'is_first')], [link_is_cut]),
    'one that comes back is written to again': ([('not any(writer and (since, name) > mine', 'not any((since, name) < mine')], [stands_still]),
}
