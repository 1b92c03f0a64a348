// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq_worker/prelude.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "runtime/transform/jq_worker/unchanged_reads.hpp"

namespace sluice::jq_worker {
namespace {

// Only one of the two versions has these.
constexpr std::string_view kAddedOrRemoved = R"jq(
def leaf_paths: paths(scalars);
def recurse_down: recurse;
def scalars_or_empty: select((type != "array" and type != "object") or length == 0);
def abs: if . < 0 then -. else . end;
def pick(wanted): . as $whole | reduce path(wanted) as $path (null; setpath($path; $whole | getpath($path)));
def debug(messages): (messages | empty), .;
def stderr: .;
)jq";

// The placeholder of an unchanged column does not have the column's type, so asking for the type must count as a read.
// _modify and walk leave a placeholder as it is, unless the update may also depend on another value.
constexpr std::string_view kTypeTests = R"jq(
def _library_type: type;
def type: if _is_unchanged then length else . end | _library_type;
def objects: select(type == "object");
def arrays: select(type == "array");
def strings: select(type == "string");
def numbers: select(type == "number");
def iterables: select(type | . == "array" or . == "object");
def scalars: select(type | . != "array" and . != "object");
)jq";

// libjq 1.6 gets these wrong: limit(0; f) has an output, `|= empty` skips array elements, and `try` breaks `|=`, any and all.
// The compiler turns `|=` into a call of _modify.
constexpr std::string_view kCorrected = R"jq(
def _library_limit($count; items): limit($count; items);
def limit($count; items): if $count == 0 then empty else _library_limit($count; items) end;
def nth($index; items):
  if $index < 0 then error("nth doesn't support negative indices") else [limit($index + 1; items)][$index | ceil:][] end;
def any(items; condition): [first(items | select(condition))] != [];
def any(condition): any(.[]; condition);
def all(items; condition): [first(items | select(condition | not))] == [];
def all(condition): all(.[]; condition);
def _modify(targets; update):
  reduce path(targets) as $path ([., []];
    [first(.[0] | getpath($path) | if _stays_unchanged then . else update end)] as $new
    | if $new == [] then setpath([1, (.[1] | length)]; $path) else setpath([0] + $path; $new[0]) end)
  | .[1] as $deleted | .[0] | delpaths($deleted);
def map_values(f): .[] |= f;
def walk(f):
  def visit:
    if _stays_unchanged then . else
    if type == "object" then . as $object | [keys_unsorted[] as $key | {($key): first($object[$key] | visit)}] | add // {}
    elif type == "array" then map(visit) else . end | f end;
  visit;
)jq";

// libjq 1.6 repeats empty matches, and its gsub matches ^ again after each replacement.
// libjq 1.7 gives empty matches captures, and adds an empty match after a match that reaches the end of the text.
// It also finds an empty match inside a multi-byte character, and gives it the offset of the next character.
// Neither reports the groups of an empty match correctly, so _empty_match_groups matches again at that offset and takes one more character.
// An empty text has none to take; there, a backreference shows whether a group took part. "(?x)\n" ends a comment in the expression.
constexpr std::string_view kRegularExpressions = R"jq(
def _library_match($regex; $flags): match($regex; $flags);
def _empty_match_groups($regex; $flags; $offset):
  ($flags // "" | split("") - ["g", "l"] | join("")) as $once | "(?>\($regex)(?x)\n)" as $atom
  | if $regex | contains("(") | not then []
    elif . == "" then
      ("x" | _library_match("x|\($atom)"; $once).captures) as $groups
      | [range($groups | length) as $index
        | $groups[$index] + if test("\($atom)\\k<\($index + 1)>"; $once) then {offset: 0, string: ""} else {} end]
    else
      [_library_match("\\A(?:[\\s\\S]{1000}){\($offset / 1000 | floor)}[\\s\\S]{\($offset % 1000)}\($atom)[\\s\\S]?"; $once).captures[]]
    end;
def match($regex; $flags):
  . as $text | length as $length | [_library_match($regex; $flags)] as $all
  | foreach (range($all | length) as $index | $all[$index] | select(.length > 0 or $all[$index + 1].offset != .offset)) as $match ([-1];
      [$match.offset + ([$match.length, 1] | max), $match.offset >= .[0] and .[0] != $length];
      if .[1] | not then empty elif $match.length > 0 then $match
      else $match + {captures: ($text | _empty_match_groups($regex; $flags; $match.offset))} end);
def match($regex): if $regex | type == "array" then match($regex[0]; $regex[1]) else match($regex; null) end;
def _named_groups: reduce (.captures[] | select(.name != null)) as $group ({}; .[$group.name] = $group.string);
def capture($regex; $flags): match($regex; $flags) | _named_groups;
def capture($regex): match($regex) | _named_groups;
def scan($regex; $flags): match($regex; "g" + $flags) | if .captures == [] then .string else [.captures[].string] end;
def scan($regex): scan($regex; null);
def splits($regex; $flags):
  [0, (match($regex; "g" + $flags) | .offset, .offset + .length), length] as $bounds
  | range(0; $bounds | length; 2) as $index | .[$bounds[$index]:$bounds[$index + 1]];
def splits($regex): splits($regex; null);
def split($regex; $flags): [splits($regex; $flags)];
def sub($regex; replacement; $flags):
  . as $text | [match($regex; $flags)] as $matches
  | def from($index; $offset):
      if $index == ($matches | length) then $text[$offset:]
      else $matches[$index] as $match
        | $text[$offset:$match.offset] + ($match | _named_groups | replacement) + from($index + 1; $match.offset + $match.length)
      end;
    from(0; 0);
def sub($regex; replacement):
  if $regex | type == "array" then sub($regex[0]; replacement; $regex[1]) else sub($regex; replacement; null) end;
def gsub($regex; replacement; $flags): sub($regex; replacement; $flags + "g");
def gsub($regex; replacement): sub($regex; replacement; "g");
)jq";

// libjq 1.7 also escapes these five characters in @uri. The compiler turns @name into a call of format.
constexpr std::string_view kUriFormat = R"jq(
def _library_format($name): format($name);
def format($name):
  _library_format($name)
  | if $name != "uri" then .
    else reduce (["%21", "!"], ["%27", "'"], ["%28", "("], ["%29", ")"], ["%2A", "*"]) as [$code, $plain] (.; split($code) | join($plain))
    end;
)jq";

// An update sees more than its own input only through a variable, or as the right side of an operator such as `+=`.
bool updates_may_combine(std::string_view program) {
  for (std::size_t at = 0; at + 1 < program.size(); ++at) {
    const char next = program[at + 1];
    const bool starts_name = next != '"' && next != ')' && next != '|';  // a regular expression's `$` does not
    if (program[at] == '$' ? starts_name : next == '=' && std::string_view("+-*/%").contains(program[at])) return true;
  }
  return false;
}

}  // namespace

std::string prelude(std::string_view program, bool metadata) {
  std::string text;
  for (const char* const name : {"input", "inputs", "input_filename", "input_line_number", "modulemeta", "get_search_list",
                                 "get_prog_origin", "get_jq_origin", "halt", "halt_error", "halt_error(code)"}) {
    text += fmt::format(R"(def {0}: error("{0} is not available in a transform"); )", name);
  }
  text += fmt::format(R"(def _is_unchanged: . == "{}"; )", kPlaceholderQuestion);
  text += fmt::format("def _stays_unchanged: {}; ", updates_may_combine(program) ? "false" : "_is_unchanged");
  text.append(kTypeTests).append(kAddedOrRemoved).append(kCorrected).append(kRegularExpressions).append(kUriFormat);
  std::ranges::replace(text, '\n', ' ');
  return text + (metadata ? ".[0] as {$key, $headers, $timestamp, $topic} | .[1] | " : ". | ");
}

}  // namespace sluice::jq_worker
