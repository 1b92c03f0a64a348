// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/fields/text_template.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {

TextTemplate::TextTemplate(std::string_view text, Options& options, std::string_view key) {
  while (!text.empty()) {
    const bool doubled = text.starts_with("{{") || text.starts_with("}}");
    if (doubled || text.front() != '{') {
      literals_.back() += text.front();
      text.remove_prefix(doubled ? 2 : 1);
      continue;
    }
    const std::size_t close = text.find('}');
    if (close == std::string_view::npos) {
      options.reject(key, "the template has a '{' without a '}'; write '{{' for a literal brace");
      return;
    }
    const std::string_view inside = text.substr(1, close - 1);
    Placeholder& placeholder = placeholders_.emplace_back(Placeholder{.path = Path(inside, options, key)});
    // The leading dot keeps a name that starts with '$' in the payload.
    if (inside.starts_with("field.")) placeholder.field.emplace(inside.substr(inside.find('.')), options, key);
    if (inside.starts_with("header.")) placeholder.header = dotted_name(placeholder.path.segments()).erase(0, inside.find('.') + 1);
    literals_.emplace_back();
    text.remove_prefix(close + 1);
  }
}

Result<Value> TextTemplate::Placeholder::resolve(Event& event, Arena& arena) const {
  if ((!field && header.empty()) || path.peek(event, arena) != nullptr) return path.require(event, arena);
  if (field) return field->require(event, arena);
  const Value* const headers = event.metadata(arena).find("headers");
  const std::span<Field> all = headers != nullptr ? headers->fields() : std::span<Field>();
  const auto last = std::ranges::find(all.rbegin(), all.rend(), header, &Field::name);
  if (last != all.rend()) return last->value;
  return fail(Errc::kDecode,
              fmt::format("the record has no header '{}' and no field '{}'; use `when` to skip such records", header, path.text()));
}

Result<std::string_view> TextTemplate::render(Event& event, Arena& arena) const {
  if (placeholders_.empty()) return literals_.front();
  std::string out = literals_.front();
  for (std::size_t i = 0; i < placeholders_.size(); ++i) {
    SLUICE_TRY(const Value value, placeholders_[i].resolve(event, arena));
    const std::string& name = placeholders_[i].path.text();
    if (value.is(Kind::kNull)) return fail(Errc::kDecode, fmt::format("the template needs '{}', which is null", name));
    if (is_unchanged(value)) return fail(Errc::kDecode, fmt::format("the template needs '{}', but {}", name, kUnchangedHint));
    SLUICE_TRY(const auto text, to_text(value, arena));
    out.append(text).append(literals_[i + 1]);
    if (out.size() > kWorkBytesMax)
      return fail(Errc::kLimit, fmt::format("the template makes more than {} MiB of text", kWorkBytesMax >> 20));
  }
  return arena.copy(out);
}

bool TextTemplate::reads_only_unchanged(Event& event, Arena& arena) const {
  return !placeholders_.empty() && std::ranges::all_of(placeholders_, [&](const Placeholder& placeholder) {
    return is_unchanged(placeholder.resolve(event, arena).value_or(Value()));
  });
}

std::string TextTemplate::sample() const {
  return fmt::format("{}", fmt::join(literals_, "x"));
}

}  // namespace sluice::transform
