"""Tests CEL: values, mistakes that are found when an expression is written, and the rules of custom resources."""

from dataclasses import replace

import pytest

from cluster.api.apiextensions.custom_kinds import kind_of
from cluster.api.kinds import KINDS
from cluster.api.validation.strict_fields import unknown_fields
from cluster.apiserver.admission import policies
from cluster.apiserver.admission.cel import BudgetExceeded, CelError, CostBudget, compile_program
from cluster.apiserver.admission.cel_language.environments import ADMISSION
from cluster.apiserver.registry.strategy import default_and_validate
from cluster.base.errors import StatusError
from tests.cluster.apiserver.admission.stand import named, review_of, sources
from tests.cluster.apiserver.admission.test_policies import binding, policy
from tests.cluster.apiserver.cluster import deployment

TRUE = r'''
1 + 2 * 3 == 7 && -7 / 2 == -3 && -7 % 2 == -1 && 1u + 2u == 3u && 1.0 / 0.0 > 1e300 && 0x1F == 31
1 < 1.5 && 2u > 1 && 'a' < 'b' && b'a' < b'b' && false < true
[1, 2] + [3] == [1, 2, 3] && 2 in [1, 2] && 'a' in {'a': 1} && {'a': 1}.a == 1
r'\n'.size() == 2 && '\u00e9\x41\101' == 'éAA' && size(b'\xff') == 1 && """a"b""" == 'a"b'
[1, 2].all(x, x > 0) && [1, 2].exists_one(x, x > 1) && [1, 2].map(x, x > 1, x * 2) == [4]
{'a': 1}.filter(k, true) == ['a']
[5, 6].all(i, v, v == i + 5) && {'a': 1}.transformMap(k, v, v + 1) == {'a': 2}
{'a': 'b'}.transformMapEntry(k, v, {v: k}) == {'b': 'a'}
[5, 6].transformList(i, v, i > 0, v) == [6] && [1].existsOne(i, v, v == 1)
{'a': 1}.?b.orValue(2) == 2 && [1][?3].or(optional.of(4)).value() == 4 && [?optional.none(), 1] == [1]
{?'a': optional.of(1)}.size() == 1
optional.of(1).optMap(x, x + 1) == optional.of(2) && !optional.ofNonZeroValue('').hasValue()
{'a': {'b': 1}}.?a.b.value() == 1
[1, 2].first().value() == 1 && [optional.of(1)].unwrapOpt() == [1]
int('12') == 12 && int(2.9) == 2 && double('1.5') == 1.5 && string(1.5) == '1.5' && string(1e6) == '1e+06'
string(100.0) == '100' && bool('true') && uint(1) == 1u
type(1) == int && type('') == string && type([]) == list && type(null) == null_type
type(duration('1s')) == google.protobuf.Duration
duration('1h30m') == duration('5400s') && duration('90s').getMinutes() == 1 && string(duration('1.5s')) == '1.5s'
duration('1500ms').getMilliseconds() == 1500
timestamp('2026-01-31T09:00:00Z') + duration('24h') > timestamp('2026-02-01T00:00:00+01:00')
timestamp('2026-01-31T23:00:00Z').getDate('+02:00') == 1
timestamp('2026-01-31T09:00:00Z').getDayOfWeek() == 6 && string(timestamp(0)) == '1970-01-01T00:00:00Z'
'abc'.charAt(1) == 'b' && 'abab'.indexOf('b', 2) == 3 && 'abab'.lastIndexOf('b', 2) == 1
'a b c'.split(' ', 2) == ['a', 'b c'] && 'aa'.replace('a', 'b', 1) == 'ba'
'%s %d %.2f %x %s'.format(['a', 1, 1.5, 255, true]) == 'a 1 1.50 ff true' && strings.quote('a"') == '"a\\""'
'%s'.format([['a', 'b']]) == '["a", "b"]'
'a1b22'.findAll('[0-9]+', 1) == ['1'] && 'abc'.matches('^a') && matches('abc', 'c$') && 'É'.lowerAscii() == 'É'
[3, 1].min() == 1 && [1.5, 1.0].sum() == 2.5 && ['a', 'b'].isSorted() && [1, 2, 1].lastIndexOf(1) == 2
[2, 1].sort() == [1, 2] && [1, 1].distinct() == [1] && [[1], [2]].flatten() == [1, 2] && lists.range(2) == [0, 1]
[1, 2].reverse().slice(0, 1) == [2] && ['bb', 'a'].sortBy(x, size(x))[0] == 'a'
sets.contains([1, 2], [1]) && sets.equivalent([1, 1], [1]) && !sets.intersects([1], [2])
quantity('1Gi').add(1).sub(quantity('1')) == quantity('1024Mi') && quantity('1k').asInteger() == 1000
!isQuantity('x')
sign(quantity('-1')) == -1
ip('10.0.0.1').family() == 4 && ip('::1').isLoopback() && !isIP('01.2.3.4') && !ip.isCanonical('2001:DB8::1')
ip('8.8.8.8').isGlobalUnicast() && string(ip('::1')) == '::1'
cidr('10.0.0.0/8').containsIP('10.1.1.1') && cidr('10.0.0.0/8').containsCIDR(cidr('10.1.0.0/16'))
cidr('10.1.1.1/8').masked() == cidr('10.0.0.0/8') && cidr('::/0').prefixLength() == 0
url('https://a.io:80/x y?k=1&k=2').getHost() == 'a.io:80' && url('https://[::1]/').getHostname() == '::1'
url('/x y').getEscapedPath() == '/x%20y' && url('/?k=1&k=2').getQuery() == {'k': ['1', '2']} && !isURL('../a')
semver('1.2.3').isGreaterThan(semver('1.2.3-rc.1')) && semver('v1.02', true).minor() == 2 && !isSemver('1.2')
semver('1.0.0-2').isLessThan(semver('1.0.0-10'))
!format.dns1123Label().validate('a').hasValue() && format.named('labelValue').value().validate('a b').hasValue()
!format.dns1123LabelPrefix().validate('a-').hasValue()
1 / 0 == 1 || true
!(1 / 0 == 1 && false)
[0, 1].exists(x, 1 / x == 1)
dyn(1) == 1.0 && dyn(true) != 1
'''.strip().splitlines()


def test_expressions_that_are_true():
    for text in TRUE:
        program = compile_program(text)
        assert (str(program.check({}).type), program.evaluate({}, CostBudget())) == ("bool", True), text


def test_expressions_without_a_value():
    for text, error in {
        "9223372036854775807 + 1": "integer overflow",
        "0u - 1u": "unsigned integer overflow",
        "[1][1]": "index out of bounds",
        "dyn('a') < 1": "no such overload",
        "dyn(1) || false": "no such overload",
        "optional.none().value()": "dereference",
        "int('1_0')": "type conversion error",
        "lists.range(100000000)": "too large",
    }.items():
        with pytest.raises(CelError, match=error):
            compile_program(text).evaluate({}, CostBudget())


def test_mistakes_are_found_with_their_place():
    for text, error in {
        "true &&\n  objet.a": "<input>:2:3: undeclared reference to 'objet' (in container '')\n |   objet.a\n | ..^",
        "object.a.lenght()": "undeclared reference to 'lenght'",
        "request.userInfo.usernme": "undefined field 'usernme'",
        "request.name == 1": "no matching overload for '_==_' applied to '(string, int)'",
        "request.name.size.a": "type 'string' does not support field selection",
        "[object.a, 'b']": "expected type 'dyn' but found 'string'",
        "object.a.all(x, 1)": "expected type 'bool' but found 'int'",
        "object.a.all(x.y, true)": "must be a simple name",
        "has(object)": "invalid argument to has()",
        "object.a.matches('(')": "invalid matches argument",
        "duration('1 day')": "invalid duration argument",
        "'%s %s'.format(['a'])": "takes 2 arguments",
        "Object{}": "undeclared reference to 'Object'",
        "'\\q'": "Syntax error",
        "9223372036854775808": "invalid int literal",
        "(" * 5000 + "1": "recursion limit",
        "1" + "+1" * 5000: "recursion limit",
    }.items():
        with pytest.raises(CelError) as caught:
            compile_program(text).check(ADMISSION)
        assert error in str(caught.value)


@pytest.mark.parametrize("step", ["x + x", "[x, x]", "x.replace('', x)"])
def test_a_value_cannot_grow_faster_than_the_steps(step):
    with pytest.raises((BudgetExceeded, CelError)):
        compile_program("['abcdefghij']" + f".map(x, {step})" * 60).evaluate({}, CostBudget(1000))


@pytest.mark.parametrize(
    "text",
    [
        "lists.range(50).map(i, {s: 1}).size()",
        "[url('https://' + s)].all(u, lists.range(50).all(i, u.getPort() == ''))",
        "s.findAll('a*b|a', 2000).size()",
    ],
)
def test_a_long_text_is_charged_wherever_it_is_used(text):
    program = compile_program(text)
    assert program.evaluate({"s": "a"}, CostBudget(3000))
    with pytest.raises(BudgetExceeded):
        program.evaluate({"s": "a" * 10_000}, CostBudget(3000))


def test_a_search_whose_time_is_quadratic_ends_early():
    with pytest.raises(CelError, match="too large"):
        compile_program("s.findAll('a')").evaluate({"s": "a" * 1_000_000}, CostBudget())


def test_a_policy_asks_the_authorizers():
    text = "authorizer.requestResource.check('bless').allowed() && !authorizer.path('/a').check('get').allowed()"
    found, asked = sources(policy({"expression": text}), binding()), []

    def is_allowed(user, attributes):
        asked.append((user.name, *filter(None, attributes)))
        return attributes.verb == "bless"

    policies.validate(review_of(deployment("d")), replace(found, is_allowed=is_allowed))
    assert asked == [("jane", "bless", "apps", "deployments", "default", "d"), ("jane", "get", "/a")]


# ── custom resources ─────────────────────────────────────────────────────────────────────────────────────────

TEXT = {"type": "string"}
PROPERTIES = {
    **{"count": {"type": "integer", "maximum": 5}, "share": {"type": "number"}, "namespace": TEXT, "a-b": TEXT},
    "since": {**TEXT, "format": "date-time"},
    "ttl": {**TEXT, "format": "duration"},
    "words": {"type": "array", "items": TEXT, "x-kubernetes-list-type": "set"},
    "few": {"type": "array", "maxItems": 10, "items": {**TEXT, "maxLength": 10}},
}


def definition(spec):
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    about = {"group": "a.io", "scope": "Cluster", "names": {"plural": "ws", "kind": "W"}, "versions": versions}
    return named("CustomResourceDefinition", "ws.a.io", spec=about)


def with_rule(rule, **more):
    return definition(
        {"type": "object", "properties": PROPERTIES, "x-kubernetes-validations": [{"rule": rule, **more}]}
    )


def refusal(kind, obj, old=None):
    try:
        default_and_validate(kind, obj, old)
    except StatusError as error:
        return error.message
    return ""


def test_the_rules_of_a_definition_are_compiled():
    in_list = {"type": "array", "items": {**TEXT, "x-kubernetes-validations": [{"rule": "self == oldSelf"}]}}
    for obj, error in (
        (with_rule("self.few.all(a, self.few.exists_one(b, a == b)) && self.words.all(a, a != '')"), ""),
        (with_rule("self.cont > 1"), "x-kubernetes-validations[0].rule: Invalid value"),
        (with_rule("self.count"), "must evaluate to a bool"),
        (with_rule("self.share == 1"), "applied to '(double, int)'"),
        (with_rule("self.words.all(a, a.contains('b'))"), "estimated rule cost exceeds budget"),
        (with_rule("true", messageExpression="self.count"), "must evaluate to a string"),
        (with_rule("true", fieldPath=".nothing"), "must be a valid path"),
        (with_rule("true", optionalOldSelf=True), "may not be set if oldSelf is not used"),
        (definition(in_list), "uncorrelatable"),
        (definition({**TEXT, "default": "a", "x-kubernetes-validations": [{"rule": "self != 'a'"}]}), "default: Inv"),
    ):
        found = refusal(KINDS["CustomResourceDefinition"], obj)
        assert (error in found, bool(found)) == (True, bool(error)), found
        assert not refusal(KINDS["CustomResourceDefinition"], obj, obj), "a stored definition stays writable"


def test_a_schema_is_stored_without_unknown_and_empty_keywords():
    obj = definition({"type": "object", "requried": ["a"], "description": "", "minimum": 0, "maximum": None})
    assert unknown_fields(obj) == ["spec.versions[0].schema.openAPIV3Schema.properties.spec.requried"]
    (version,) = default_and_validate(KINDS["CustomResourceDefinition"], obj)["spec"]["versions"]
    assert version["schema"]["openAPIV3Schema"]["properties"]["spec"] == {"type": "object", "minimum": 0}


def judge(defined, spec, before=None):
    defined = default_and_validate(KINDS["CustomResourceDefinition"], defined)
    new, old = ({"kind": "W", "metadata": {"name": "w"}, "spec": each} for each in (spec, before))
    return refusal(kind_of(defined, defined["spec"]["versions"][0]), new, before and old)


def test_rules_see_values_in_their_types():
    typed = with_rule("self.share / 2.0 == 0.5 && self.since.getFullYear() == 2026 && self.words == ['b', 'a']")
    assert not judge(typed, {"share": 1, "since": "2026-01-01T00:00:00Z", "words": ["a", "b"]})
    for ttl, hours in (("1d", 24), ("2 w", 336), ("1d2h", 26), ("120m", 2)):
        assert not judge(with_rule(f"self.ttl == duration('{hours}h')"), {"ttl": ttl})
    escaped = with_rule("self.__namespace__ == self.a__dash__b", fieldPath="['a-b']", reason="FieldValueForbidden")
    assert not judge(escaped, {"namespace": "a", "a-b": "a"})
    assert "spec.a-b: Forbidden: failed rule" in judge(escaped, {"namespace": "a", "a-b": "b"})
    first = with_rule("oldSelf.hasValue() || self.count == 0", optionalOldSelf=True)
    assert judge(first, {"count": 1})
    assert not judge(first, {"count": 1}, {"count": 0})


def test_a_value_that_does_not_change_need_not_meet_the_schema():
    defined = with_rule("!has(self.namespace)")
    assert not judge(defined, {"count": 9, "share": 1}, {"count": 9})
    assert "less than or equal to 5" in judge(defined, {"count": 8}, {"count": 9})
    assert "must be of type integer" in judge(defined, {"count": True}, {"count": 1})
    assert not judge(defined, {"namespace": "a"}, {"namespace": "a"})
    assert "failed rule" in judge(defined, {"namespace": "a", "count": 1}, {"namespace": "a"})
    assert "failed rule" in judge(with_rule("self.count > oldSelf.count"), {"count": 1}, {"count": 1})
