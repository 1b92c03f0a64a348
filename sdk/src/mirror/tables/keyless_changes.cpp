// SPDX-License-Identifier: Apache-2.0
#include "keyless_changes.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <span>
#include <string_view>

#include <sluice/compare/value_form.hpp>

#include "row_selector.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kKeylessChangesMax = 1000;
constexpr std::size_t kKeylessBytesMax = 1U << 20U;

// Gives rows the same text if the target stores the same values in the compared columns.
class RowSignatures {
 public:
  RowSignatures(TypedTable table, std::span<const Field> compared) : table_(std::move(table)), compared_(compared) {}

  [[nodiscard]] bool compares(std::span<const Field> row) const {
    return std::ranges::equal(row, compared_, {}, &Field::name, &Field::name);
  }

  // `old` has the columns that `row` lacks, and passes `compares` unless it is empty.
  [[nodiscard]] std::string of(std::span<const Field> row, std::span<const Field> old = {}) {
    std::vector<Field> picked;
    for (std::size_t i = 0; i < compared_.size(); ++i) {
      const auto found = std::ranges::find(row, compared_[i].name, &Field::name);
      const Field absent = old.empty() ? Field{.name = compared_[i].name, .value = null_} : old[i];
      picked.push_back(found == row.end() ? absent : *found);
    }
    fields_.decode(table_, picked, decoder_);
    fields_.add_originals();
    std::string text;
    for (const Field& field : fields_.fields()) {
      text.append(field.name).push_back(':');
      if (field.typed == nullptr) {
        field.value.append_json(text);
      } else if (field.typed->kind == TypeKind::kDecimal) {
        compare::append_canonical(compare::Form::kNumber, field.typed->text, text);  // a target may drop trailing zeros
      } else {
        values::append_json(*field.typed, values::JsonStyle::kEvent, text);
      }
      text += ',';
    }
    return text;
  }

 private:
  const TypedTable table_;
  const std::span<const Field> compared_;
  JsonDocument document_;
  const JsonValue null_ = document_.parse("null");
  TypedFields fields_;
  values::Decoder decoder_;
};

// Equal rows that the target should have.
struct WantedRows {
  std::vector<Field> match;
  std::deque<std::string*> ids;  // that are still empty
  std::size_t count = 0;
};

void read_wanted_rows(std::map<std::string, WantedRows> wanted, RowSignatures& signatures,
                      const std::function<RowPage(const RowQuery&)>& read) {
  std::set<std::string> taken;
  JsonDocument document;
  std::size_t unrecognized = 0;  // the first of `wanted`, which the target may spell differently, so that each needs its own read
  while (!wanted.empty()) {
    std::vector<std::vector<Field>> matches;
    std::size_t limit = 0;
    for (auto next = wanted.begin(); next != wanted.end() && matches.size() < (unrecognized > 0 ? 1 : kMatchesPerRead); ++next) {
      matches.push_back(next->second.match);
      limit += next->second.count;
    }
    const std::string first = wanted.begin()->first;
    const std::size_t taken_before = taken.size();
    const RowPage page = read({.matches = matches, .limit = limit});
    for (const StoredRow& row : page.rows) {
      const auto found = wanted.find(matches.size() == 1 ? first : signatures.of(fields_of(document.parse(row.values))));
      if (found == wanted.end() || !taken.insert(row.id).second) continue;
      *found->second.ids.front() = row.id;
      found->second.ids.pop_front();
      if (found->second.ids.empty()) wanted.erase(found);
    }
    if (unrecognized > 0) --unrecognized;
    if (taken.size() > taken_before) continue;
    if (matches.size() == 1) return;
    unrecognized = matches.size();
  }
}

}  // namespace

void KeylessChanges::add(const RowChange& change, const std::string& event_id) {
  Entry& entry = entries_.emplace_back(Entry{.event_id = event_id, .change = change, .source = {}});
  RowChange& copy = entry.change;
  const auto keep = [&](std::string_view& text) { text = *texts_.emplace(text).first; };
  for (auto* text : {&copy.schema, &copy.table, &copy.source_columns, &copy.database, &copy.source_schema, &copy.source_table}) keep(*text);
  if (copy.position) keep(copy.position->generation);
  if (copy.source != nullptr) copy.source = &entry.source.emplace(*copy.source);
  json_ += json_.empty() ? '[' : ',';
  append_json_object(change.match, json_ += R"({"match":)");
  append_json_object(change.values, json_ += R"(,"values":)");
  if (change.undescribed_event.exists()) change.undescribed_event.append_json(json_ += R"(,"event":)");
  json_ += '}';
}

bool KeylessChanges::is_full() const {
  return entries_.size() >= kKeylessChangesMax || json_.size() >= kKeylessBytesMax;
}

const std::deque<KeylessChanges::Entry>& KeylessChanges::finish() {
  auto entry = entries_.begin();
  for (const JsonValue stored : document_.parse(json_ += ']')) {
    RowChange& change = (entry++)->change;
    change.match = fields_of(stored["match"]);
    change.values = fields_of(stored["values"]);
    change.undescribed_event = stored["event"];
  }
  return entries_;
}

std::vector<std::string> KeylessChanges::find_row_ids(TypedTarget& target, const Context& context) const {
  if (std::ranges::count_if(entries_, has_old_row, &Entry::change) < 2 || entries_[0].change.match.empty()) return {};
  RowSignatures signatures(target.typed(table_), entries_[0].change.match);
  std::deque<std::string> stored_ids;
  std::map<std::string, WantedRows> wanted;                // by signature
  std::multimap<std::string, const std::string*> written;  // the ids of the rows that earlier changes leave, by signature
  std::vector<const std::string*> rows;
  for (const Entry& entry : entries_) {
    const RowChange& change = entry.change;
    if (!has_old_row(change)) {
      written.emplace(signatures.of(change.values), rows.emplace_back(&entry.event_id));
      continue;
    }
    if (!signatures.compares(change.match)) break;
    const std::string old = signatures.of(change.match);
    if (const auto earlier = written.extract(old)) {
      rows.push_back(earlier.mapped());
    } else {
      WantedRows& equal = wanted[old];
      equal.match = change.match;
      ++equal.count;
      rows.push_back(equal.ids.emplace_back(&stored_ids.emplace_back()));
    }
    if (change.operation == ChangeOperation::kUpdate) written.emplace(signatures.of(change.values, change.match), rows.back());
  }
  read_wanted_rows(std::move(wanted), signatures, [&](const RowQuery& query) {
    context.throw_if_cancelled();
    return target.read(table_, query);
  });
  std::vector<std::string> ids;
  for (std::size_t i = 0; i < rows.size() && !rows[i]->empty(); ++i) ids.push_back(*rows[i]);
  return ids;
}

}  // namespace sluice::mirror
