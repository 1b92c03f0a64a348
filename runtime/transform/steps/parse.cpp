// SPDX-License-Identifier: Apache-2.0
// Transforms that turn text into fields.
#include <fmt/format.h>

#include <sluice/utf8.hpp>

#include "runtime/transform/json.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/pattern.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

using LineParser = std::function<Result<Value>(std::string_view, Arena&)>;

Result<std::string_view> line_to_parse(const Path& source, Event& event, Arena& arena) {
  SLUICE_TRY(const Value value, source.require(event, arena));
  // A line that looked like JSON is decoded already, but the parser needs it as it was written.
  const bool original = source.is_payload() && !event.modified && event.builtin_input;
  SLUICE_TRY(std::string_view line, original ? as_text(*event.source->payload) : to_text(value, arena));
  if (value.is(Kind::kString)) line = value.text();
  if (value.is(Kind::kBytes) && !is_utf8(line))
    return fail(Errc::kDecode, fmt::format("cannot parse '{}': it is not UTF-8 text", source.text()));
  if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
  return without_line_end(line);
}

StepPtr parsing_step(Options& options, LineParser parser) {
  const Path source(options.text("field"), options, "field");
  const Path target(options.text("target", source.text()), options, "target");
  return editing_step([source, target, parse = std::move(parser)](Event& event, Arena& arena) -> Result<void> {
    if (source.skips(event) || target.skips(event)) return {};
    if (const Value* const text = source.peek(event, arena); text != nullptr && is_unchanged(*text))
      return target.is_payload() || !target.in_payload() ? Result<void>() : target.set(event, arena, text->clone(arena));
    SLUICE_TRY(const auto line, line_to_parse(source, event, arena));
    SLUICE_TRY(const Value parsed, parse(line, arena));
    if (source.is_payload() && target.in_payload()) event.value = Value::object();
    if (source.is_payload() || !target.is_payload()) return target.set(event, arena, parsed);
    if (!parsed.is(Kind::kObject) || !event.value.is(Kind::kObject)) {
      return fail(Errc::kDecode,
                  fmt::format("cannot merge {} into {}; set another target", describe(parsed.kind()), describe(event.value.kind())));
    }
    for (const Field& field : parsed.fields()) event.value.append(arena, field.name, field.value);
    event.value.merge_duplicates();
    event.modified = true;
    return {};
  });
}

StepPtr make_parse_regex(Options& options) {
  const auto pattern = read_pattern(options, "pattern");
  if (pattern->CapturingGroupNames().empty()) options.reject("pattern", "the pattern needs a named group, such as (?P<level>\\w+)");
  if (pattern->CapturingGroupNames().size() != pattern->NamedCapturingGroups().size())
    options.reject("pattern", "two groups have the same name");
  std::vector<re2::StringPiece> groups(pattern->NumberOfCapturingGroups() + 1);
  return parsing_step(options, [pattern, groups](std::string_view line, Arena& arena) mutable -> Result<Value> {
    if (!pattern->Match(for_re2(line), 0, line.size(), RE2::UNANCHORED, groups.data(), static_cast<int>(groups.size()))) {
      return fail(Errc::kDecode, "the text does not match the pattern");
    }
    Value parsed = Value::object();
    for (const auto& [index, name] : pattern->CapturingGroupNames()) {
      const re2::StringPiece group = groups[index];
      parsed.append(arena, name, group.data() == nullptr ? Value() : string_or_bytes({group.data(), group.size()}));
    }
    return parsed;
  });
}

}  // namespace

StepTypes parser_steps() {
  const Keys keys{optional_key("field", KeyKind::kString, R"(".")"), optional_key("target")};
  const auto with = [](const LineParser& parser) {
    return [parser](Options& options, const ChainOptions&) { return parsing_step(options, parser); };
  };
  return {
      {"parse_json", keys, with(parse_json)},
      {"parse_regex", {required_key("pattern"), keys[0], keys[1]}, from_options(make_parse_regex)},
      {"parse_logfmt", keys, with(parse_logfmt)},
      {"parse_syslog", keys, with(parse_syslog)},
      {"parse_access_log", keys, with(parse_access_log)},
      {"parse_container_log", keys, with(parse_container_log)},
  };
}

}  // namespace sluice::transform
