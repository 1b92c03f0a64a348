// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/hiding/value_hider.hpp"

#include <algorithm>
#include <cctype>
#include <ranges>

#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/fields/field_walk.hpp"

namespace sluice::transform {
namespace {

// What remains of `field` inside the value at a dotted path. Empty if the path leads elsewhere.
std::optional<Path::Segments> below_update_path(std::string_view path, Path::Segments field) {
  using Type = Path::Segment::Type;
  for (const auto piece : std::views::split(path, '.')) {
    if (field.empty()) break;
    const std::string_view part(piece.begin(), piece.end());
    const auto index = parse_number<std::size_t>(part);
    const Path::Segment& next = field.front();
    if (next.type == Type::kEvery || (next.type == Type::kName ? next.name == part : index == next.index)) {
      field = field.subspan(1);
    } else if (!index || next.type != Type::kName) {
      return std::nullopt;
    }
  }
  return field;
}

std::string with_words_replaced(std::string_view line, std::string_view word, std::string_view replacement) {
  const auto joins = [&](std::size_t at) {
    return at > 0 && at < line.size() && std::isalnum(static_cast<unsigned char>(line[at - 1])) != 0 &&
           std::isalnum(static_cast<unsigned char>(line[at])) != 0;
  };
  std::string out;
  std::size_t copied = 0;
  for (std::size_t at = line.find(word); at != std::string_view::npos && out.size() <= kWorkBytesMax;
       at = line.find(word, std::max(copied, at + 1))) {
    if (joins(at) || joins(at + word.size())) continue;
    out.append(line.substr(copied, at - copied)).append(replacement);
    copied = at + word.size();
  }
  return out.append(line.substr(copied));
}

}  // namespace

const RE2& generated_id() {
  static const RE2 kGeneratedId(R"((?i)\b([0-9a-f]{24}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})\b)");
  return kGeneratedId;
}

Step::Replacer sparing_ids(Step::Replacer replace) {
  return [replace = std::move(replace)](Value& value, Arena& arena) -> Result<void> {
    SLUICE_TRY(const std::string_view text, to_text(value, arena));
    if (std::string rest(text); RE2::GlobalReplace(&rest, generated_id(), "") > 0) {
      const Value plain = Value::string(arena.copy(rest));
      const Value others = value.is_container() ? parse_json(plain.text(), arena).value_or(plain) : plain;
      Value hidden = others.clone(arena);
      SLUICE_CHECK(replace(hidden, arena));
      if (is_same_content(others, hidden)) return {};
    }
    return replace(value, arena);
  };
}

bool may_hold_field(std::string_view text, Path::Segments field) {
  return field.empty() || text.contains(field.front().name) || text.contains('\\');
}

Result<bool> ValueHider::hide(Value& holder, Path::Segments field, Arena& arena) const {
  if (holder.is(Kind::kNull) || (!holder.is_container() && !may_hold_field(holder.text(), field))) return false;
  bool changed = false;
  const auto edit = [&](FieldMatch& match) -> Result<void> {
    if (!replace_) {
      changed = match.remove = true;
    } else if (!is_unchanged(match.value)) {
      const Value old = match.value.clone(arena);
      SLUICE_CHECK(replace_(match.value, arena));
      changed = changed || !is_same_content(old, match.value);
    }
    return {};
  };
  // JSON text keeps its spacing unless a field changes.
  Value edited = holder;
  SLUICE_CHECK(edit_fields(edited, field, arena, edit, Path::Matches::kWithFlattened));
  if (changed) holder = !replace_ && field.empty() ? Value() : edited;
  return changed;
}

Result<bool> ValueHider::hide_in_update(Value& updated, Path::Segments field, Arena& arena) const {
  SLUICE_TRY(const auto parsed, parse_embedded(updated, arena));
  Value object = parsed.value_or(updated);
  bool changed = false;
  for (std::size_t i = object.fields().size(); i-- > 0;) {
    const auto rest = below_update_path(object.fields()[i].name, field);
    if (!rest) continue;
    if (!replace_ && rest->empty()) {
      object.erase(i);
      changed = true;
      continue;
    }
    SLUICE_TRY(const bool found, hide(object.fields()[i].value, *rest, arena));
    changed = changed || found;
  }
  if (changed && parsed) SLUICE_CHECK(store_embedded(object, updated, arena));
  if (changed && !parsed) updated = object;
  return changed;
}

Result<bool> ValueHider::hide_in_line(Value& line, const Value& value, Arena& arena) const {
  const std::string_view before = line.text();
  for (const Value& item : value.items()) SLUICE_CHECK(hide_in_line(line, item, arena));
  for (const Field& field : value.fields()) SLUICE_CHECK(hide_in_line(line, field.value, arena));
  if (value.text().empty() || value.is(Kind::kBool) || is_unchanged(value)) return line.text() != before;
  Value hidden = value;
  SLUICE_CHECK(replace_(hidden, arena));
  // A line escapes a quote or a backslash as JSON does.
  std::string quoted;
  SLUICE_CHECK(write_json(value, quoted));
  const std::string_view escaped = value.is(Kind::kString) ? std::string_view(quoted).substr(1, quoted.size() - 2) : value.text();
  const std::string_view word = line.text().contains(escaped) ? escaped : value.text();
  if (hidden.text() != value.text() && line.text().contains(word))
    line = string_or_bytes(arena.copy(with_words_replaced(line.text(), word, hidden.text())));
  SLUICE_CHECK(check_memory(arena));
  return line.text() != before;
}

}  // namespace sluice::transform
