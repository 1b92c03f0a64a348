// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parsers/grok.hpp"

#include <fmt/format.h>

#include "runtime/transform/parsers/scanner.hpp"
#include "runtime/transform/pattern.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kGrokDepthMax = 32;
constexpr std::size_t kGrokRegexBytesMax = 256U << 10;
constexpr std::size_t kGrokCapturesMax = 256;

std::unexpected<Error> invalid_grok(std::string message) {
  return fail(Errc::kInvalidArgument, std::move(message));
}

// `a.b` and `[a][b]` both name a nested field.
Result<std::vector<std::string>> grok_field_path(std::string_view name) {
  const bool bracketed = name.starts_with('[');
  std::vector<std::string> path;
  Scanner in{name};
  bool valid = true;
  while (valid && (bracketed ? in.take("[") : path.empty() || in.take("."))) {
    path.emplace_back(in.until(bracketed ? "[]" : ".[]"));
    valid = !path.back().empty() && (!bracketed || in.take("]")) && path.size() <= kGrokDepthMax;
  }
  if (valid && in.rest.empty()) return path;
  return invalid_grok(fmt::format("'{}' is not a field name; write it like status, http.status or [http][status]", name));
}

Result<std::string_view> grok_capture_type(std::string_view name) {
  if (name == "int" || name == "long" || name == "integer") return "integer";
  if (name == "float" || name == "double" || name == "number") return "number";
  if (name == "bool" || name == "boolean") return "boolean";
  if (name.empty() || name == "string") return "string";
  return invalid_grok(fmt::format("unknown type \"{}\"; {}", name, suggest(name, {"int", "float", "boolean", "string"})));
}

// The length of the escape or character class at the front of `text`, in which nothing is expanded; otherwise 1.
std::size_t regex_atom_bytes(std::string_view text) {
  if (text.starts_with("\\Q")) return std::min(text.find("\\E"), text.size()) + 2;
  if (text.starts_with('\\')) return 2;
  if (!text.starts_with('[')) return 1;
  std::size_t at = text.starts_with("[^") ? 2 : 1;
  for (const std::size_t first = at; at < text.size() && (text[at] != ']' || at == first); ++at) {
    const std::string_view rest = text.substr(at, 12);
    if (rest.starts_with("[:") && rest.contains(":]")) at += rest.find(":]") + 1;
    if (rest.starts_with('\\')) ++at;
  }
  return at + 1;
}

// Turns a grok pattern into a regular expression whose only capturing groups are its fields.
class GrokExpander {
 public:
  explicit GrokExpander(const GrokDefinitions& definitions) : definitions_(definitions) {}

  Result<void> expand(std::string_view pattern) {
    for (Scanner in{pattern}; !in.rest.empty();) {
      if (regex.size() > kGrokRegexBytesMax) return invalid_grok("the pattern expands to more than 256 KiB");
      if (in.rest.starts_with("(?=") || in.rest.starts_with("(?!") || in.rest.starts_with("(?<=") || in.rest.starts_with("(?<!"))
        return invalid_grok(R"(RE2 has no lookahead or lookbehind; use \b, or match the neighbouring text)");
      if (in.take("%{")) {
        const std::string_view reference = in.until("}");
        if (!in.take("}")) return invalid_grok("the pattern has a '%{' without a '}'");
        SLUICE_CHECK(expand_reference(reference));
      } else if (in.take("(?<") || in.take("(?P<")) {
        SLUICE_CHECK(open_capture(in.until(">")));
        in.take(">");
      } else if (in.rest.starts_with('(') && !in.rest.starts_with("(?")) {
        in.first(1);
        regex += "(?:";
      } else {
        regex += in.first(regex_atom_bytes(in.rest));
      }
    }
    return {};
  }

  std::string regex;
  std::vector<Grok::Capture> captures;

 private:
  // NAME, NAME:field or NAME:field:type.
  Result<void> expand_reference(std::string_view reference) {
    Scanner in{reference};
    const std::string_view name = in.until(":");
    SLUICE_TRY(const std::string_view definition, find(name));
    if (std::ranges::count(open_, name) > 0)
      return invalid_grok(fmt::format("the pattern {} refers to itself: {} -> {}", name, fmt::join(open_, " -> "), name));
    if (open_.size() == kGrokDepthMax) return invalid_grok(fmt::format("patterns are nested more than {} levels deep", kGrokDepthMax));
    if (in.take(":")) {
      SLUICE_CHECK(open_capture(in.rest));
    } else {
      regex += "(?:";
    }
    open_.push_back(name);
    SLUICE_CHECK(expand(definition));
    open_.pop_back();
    regex += ')';
    return {};
  }

  // field or field:type.
  Result<void> open_capture(std::string_view text) {
    Scanner in{text};
    Grok::Capture capture;
    SLUICE_TRY(capture.path, grok_field_path(in.until(":")));
    in.take(":");
    SLUICE_TRY(capture.type, grok_capture_type(in.rest));
    for (const Grok::Capture& other : captures) {
      const auto [mine, theirs] = std::ranges::mismatch(capture.path, other.path);
      if ((mine == capture.path.end()) != (theirs == other.path.end()))
        return invalid_grok(fmt::format("the fields '{}' and '{}' overlap", fmt::join(other.path, "."), fmt::join(capture.path, ".")));
    }
    if (captures.size() == kGrokCapturesMax) return invalid_grok(fmt::format("the pattern has more than {} fields", kGrokCapturesMax));
    captures.push_back(std::move(capture));
    regex += '(';
    return {};
  }

  [[nodiscard]] Result<std::string_view> find(std::string_view name) const {
    std::vector<std::string> known;
    for (const GrokDefinitions* const table : {&definitions_, &builtin_grok_patterns()}) {
      if (const auto found = table->find(name); found != table->end()) return found->second;
    }
    for (const GrokDefinitions* const table : {&definitions_, &builtin_grok_patterns()}) {
      for (const auto& entry : *table) known.emplace_back(entry.first);
    }
    return invalid_grok(fmt::format("unknown grok pattern \"{}\"; add it to `definitions`, or {}", name, suggest(name, known)));
  }

  const GrokDefinitions& definitions_;
  std::vector<std::string_view> open_;  // the patterns being expanded
};

// Null gives way to a value, and several values become an array.
void add_grok_field(Value& object, std::span<const std::string> path, Value value, Arena& arena) {
  if (object.find(path.front()) == nullptr) object.append(arena, path.front(), path.size() > 1 ? Value::object() : Value());
  Value& field = *object.find(path.front());
  if (path.size() > 1) return add_grok_field(field, path.subspan(1), value, arena);
  if (field.is(Kind::kNull)) {
    field = value;
  } else if (!value.is(Kind::kNull)) {
    if (!field.is(Kind::kArray)) field.push(arena, std::exchange(field, Value::array()));
    field.push(arena, value);
  }
}

}  // namespace

Result<Grok> Grok::compile(std::string_view pattern, const GrokDefinitions& definitions) {
  GrokExpander expander(definitions);
  SLUICE_CHECK(expander.expand(pattern));
  RE2::Options options(RE2::Quiet);
  options.set_dot_nl(true);  // or GREEDYDATA would drop all but the first line of a stack trace
  Grok grok;
  grok.regex_ = std::make_shared<const RE2>(expander.regex, options);
  if (!grok.regex_->ok()) return invalid_grok(fmt::format("invalid regular expression: {:.200}", grok.regex_->error()));
  if (expander.captures.empty()) return invalid_grok("the pattern needs a field, such as %{WORD:level}");
  if (grok.regex_->NumberOfCapturingGroups() != std::ssize(expander.captures))
    return invalid_grok("a pattern has an unclosed '[' or '\\Q', or ends in a backslash");
  grok.captures_ = std::move(expander.captures);
  return grok;
}

Result<std::optional<Value>> Grok::match(std::string_view line, Arena& arena) const {
  std::vector<re2::StringPiece> groups(captures_.size() + 1);
  if (!regex_->Match(for_re2(line), 0, line.size(), RE2::UNANCHORED, groups.data(), static_cast<int>(groups.size()))) return std::nullopt;
  Value parsed = Value::object();
  for (std::size_t i = 0; i < captures_.size(); ++i) {
    const Capture& capture = captures_[i];
    const re2::StringPiece group = groups[i + 1];
    const auto value = group.data() == nullptr ? Value() : cast_text({group.data(), group.size()}, capture.type, arena);
    if (!value) return fail(Errc::kDecode, fmt::format("capture '{}': {}", fmt::join(capture.path, "."), value.error().message()));
    add_grok_field(parsed, capture.path, *value, arena);
  }
  return parsed;
}

}  // namespace sluice::transform
