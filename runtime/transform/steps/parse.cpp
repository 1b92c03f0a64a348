// SPDX-License-Identifier: Apache-2.0
// Transforms that turn text into fields.
#include <fmt/format.h>

#include <algorithm>
#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "runtime/transform/events/event_rule.hpp"
#include "runtime/transform/parsers/grok.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/pattern.hpp"
#include "runtime/transform/steps/field_derivation.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

using LineParser = std::function<Result<Value>(std::string_view, Arena&)>;

std::string with_replacement_characters(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t length = utf8_character_bytes(text);
    out += length == 0 ? "\xEF\xBF\xBD" : text.substr(0, length);
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

class ParsingStep final : public Step {
 public:
  ParsingStep(Options& options, LineParser parser)
      : fields_(options, options.text("target", options.text("field"))),
        parser_(std::move(parser)),
        fallback_encoding_(options.text("fallback_encoding")),
        refuses_bytes_(options.text("invalid_utf8") == "fail") {
    if (options.find("fallback_encoding") == nullptr) return;
    if (refuses_bytes_) options.reject("invalid_utf8", R"(set either "fallback_encoding" or invalid_utf8 = "fail")");
    try {
      validate_encoding(fallback_encoding_);
    } catch (const TextError& error) {
      options.reject("fallback_encoding", error.what());
    }
  }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    const Path& source = fields_.source();
    if (!source.skips(event) && !fields_.target().skips(event))
      SLUICE_CHECK(source.is_payload() ? parse_payload(event, arena) : parse_field(event, arena));
    out.push_back(event);
    return {};
  }

 private:
  // The result replaces the line, and the event keeps its other fields.
  Result<void> parse_message(Event& event, Arena& arena) const {
    const std::span<Field> fields = event.value.fields();
    const auto message = std::ranges::find(fields, kMessageField, &Field::name);
    SLUICE_TRY(const auto line, to_text(message->value, arena));
    SLUICE_TRY(const Value parsed, parse(line, arena));
    if (fields_.target().in_payload()) {
      event.value.erase(static_cast<std::size_t>(message - fields.begin()));
      event.holds_line = false;
    }
    if (!fields_.target().is_payload()) return fields_.target().set(event, arena, parsed);
    const Value object = parsed.is(Kind::kObject) ? parsed : EventRule::wrap(parsed, arena);
    for (const Field& field : object.fields()) event.value.append(arena, field.name, field.value);
    event.value.merge_duplicates();
    return {};
  }

  Result<void> parse_payload(Event& event, Arena& arena) const {
    if (event.holds_line && event.value.find(kMessageField) != nullptr) return parse_message(event, arena);
    // A line that looked like JSON is decoded already, but the parser needs it as it was written.
    SLUICE_TRY(const auto line, event.payload_text(arena));
    SLUICE_TRY(const Value parsed, parse(line, arena));
    if (fields_.target().in_payload()) event.value = Value::object();
    return fields_.target().set(event, arena, parsed);
  }

  Result<void> parse_field(Event& event, Arena& arena) const {
    SLUICE_CHECK(fields_.require(event, arena));
    return fields_.apply(event, arena, [&](Value& value) -> Result<void> {
      SLUICE_TRY(const auto line, to_text(value, arena));
      SLUICE_TRY(value, parse(line, arena));
      return check_memory(arena);
    });
  }

  Result<Value> parse(std::string_view line, Arena& arena) const {
    if (!is_utf8(line)) {
      SLUICE_TRY(const std::string text, decode(line));
      line = arena.copy(text);
    }
    if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
    return parser_(without_line_end(line), arena);
  }

  [[nodiscard]] Result<std::string> decode(std::string_view bytes) const {
    if (refuses_bytes_) return fail(Errc::kDecode, fmt::format("cannot parse '{}': it is not UTF-8 text", fields_.source().text()));
    try {
      return with_replacement_characters(fallback_encoding_.empty() ? std::string(bytes) : decode_text(bytes, fallback_encoding_));
    } catch (const TextError& error) {
      return fail(Errc::kDecode, error.what());
    }
  }

  FieldDerivation fields_;
  LineParser parser_;
  std::string_view fallback_encoding_;
  bool refuses_bytes_;
};

StepPtr parsing_step(Options& options, LineParser parser) {
  return std::make_unique<ParsingStep>(options, std::move(parser));
}

StepPtr make_parse_syslog(Options& options) {
  return parsing_step(options, [has_hostname = options.flag("has_hostname")](std::string_view line, Arena& arena) {
    return parse_syslog(line, arena, has_hostname);
  });
}

StepPtr make_parse_key_value(Options& options) {
  using enum KeyValueSyntax::BareWords;
  const std::string_view bare_words = options.text("bare_words");
  KeyValueSyntax syntax{.field_separator = options.text("field_separator"), .value_separator = options.text("value_separator")};
  syntax.quotes = options.text("quotes", syntax.quotes);
  syntax.bare_words = bare_words == "append" ? kAppend : bare_words == "fail" ? kFail : kKey;
  for (const std::string_view key : {"field_separator", "value_separator"}) {
    const std::string_view separator = options.text(key);
    if (separator.empty() || separator.size() > 16) options.reject(key, fmt::format("\"{}\" must have 1 to 16 bytes", key));
    if (separator.find_first_of(syntax.quotes) != separator.npos) options.reject(key, "a separator cannot contain one of the \"quotes\"");
  }
  if (syntax.field_separator == syntax.value_separator) options.reject("field_separator", "the two separators must differ");
  if (syntax.quotes.find_first_not_of("\"'`") != std::string_view::npos) options.reject("quotes", "the quotes can be \", ' and `");
  return parsing_step(options, [syntax](std::string_view line, Arena& arena) { return parse_key_value(line, syntax, arena); });
}

StepPtr make_parse_grok(Options& options) {
  GrokDefinitions definitions;
  const Value table = options.get("definitions");
  for (const Field& field : table.fields()) {
    if (field.value.is(Kind::kString)) definitions.emplace(field.name, field.value.text());
  }
  if (!table.is(Kind::kNull) && (!table.is(Kind::kObject) || definitions.size() < table.fields().size()))
    options.reject("definitions", R"("definitions" must map names to patterns, such as { ORDER = 'ORD-\d+' })");
  std::vector<Grok> patterns;
  for (const std::string_view text : options.texts("pattern")) {
    auto grok = Grok::compile(text, definitions);
    if (!grok) options.reject("pattern", fmt::format("grok pattern {}: {}", patterns.size() + 1, grok.error().message()));
    if (grok) patterns.push_back(*std::move(grok));
  }
  if (patterns.empty()) options.reject("pattern", R"("pattern" must be a grok pattern such as "%{IP:client} %{WORD:method}", or a list)");
  return parsing_step(options, [patterns = std::move(patterns)](std::string_view line, Arena& arena) -> Result<Value> {
    for (const Grok& grok : patterns) {
      SLUICE_TRY(const auto parsed, grok.match(line, arena));
      if (parsed) return *parsed;
    }
    return fail(Errc::kDecode, patterns.size() == 1 ? "the text does not match the pattern" : "the text matches none of the patterns");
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
  using enum config::Kind;
  const auto keys = [](Keys own = {}) {
    own.insert(own.end(), {optional_key("field", kString, R"(".")"), optional_key("target"),
                           choice_key("invalid_utf8", {"replace", "fail"}), optional_key("fallback_encoding")});
    return own;
  };
  const auto with = [](const LineParser& parser) {
    return [parser](Options& options, const ChainOptions&) { return parsing_step(options, parser); };
  };
  return {
      {"parse_json", keys(), with(parse_json)},
      {"parse_regex", keys({required_key("pattern")}), from_options(make_parse_regex)},
      {"parse_grok", keys({required_key("pattern", kArray), optional_key("definitions", kMap)}), from_options(make_parse_grok)},
      {"parse_logfmt", keys(), with(parse_logfmt)},
      {"parse_key_value",
       keys({optional_key("field_separator", kString, R"(" ")"), optional_key("value_separator", kString, R"("=")"), optional_key("quotes"),
             choice_key("bare_words", {"key", "append", "fail"})}),
       from_options(make_parse_key_value)},
      {"parse_syslog", keys({optional_key("has_hostname", kBool, "true")}), from_options(make_parse_syslog)},
      {"parse_access_log", keys(), with(parse_access_log)},
      {"parse_container_log", keys(), with(parse_container_log)},
  };
}

}  // namespace sluice::transform
