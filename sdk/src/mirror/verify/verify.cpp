// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <numeric>
#include <set>
#include <unordered_map>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/compare/arguments.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>

#include "../tables/typed_target.hpp"
#include "event_values.hpp"
#include "row_counts.hpp"

namespace sluice::mirror {
namespace {

constexpr std::size_t kVerifiedPageRows = 5000;
constexpr int kKeyOrdersTriedMax = 24;

// Presents a table of a TableTarget to the comparison.
class VerifiedTable final : public compare::Table {
 public:
  VerifiedTable(TableTarget& target, const Context& context, mirror::Table table, TableFacts facts)
      : target_(target, context, /*checks_originals=*/true), table_(std::move(table)), facts_(std::move(facts)) {}

  [[nodiscard]] std::string name() const override { return table_.name; }
  [[nodiscard]] std::uint64_t estimated_rows() const override { return 0; }
  [[nodiscard]] std::vector<compare::Column> columns() const override {
    std::vector<compare::Column> known;
    for (const std::string& name : facts_.columns.value_or(std::vector<std::string>())) known.push_back({.name = name});
    return known;
  }
  [[nodiscard]] bool accepts_any_column() const override { return !facts_.columns; }
  [[nodiscard]] std::optional<compare::Column> column_for(const compare::Column& source) const override {
    if (facts_.columns && std::ranges::count(*facts_.columns, source.name) == 0) return std::nullopt;
    compare::Column column = compare::event_column(source);
    // A native array does not keep the spelling of its items.
    const TypedTable::Column* const stored = typed_.find(source.name);
    if (stored != nullptr && stored->storage.kind == TypeKind::kList && source.form == compare::Form::kJson) column.form = source.form;
    return column;
  }
  [[nodiscard]] std::optional<compare::KeyIndex> find_index(const std::vector<std::string>& key) override;
  void select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) override;
  [[nodiscard]] bool sorts_by_key() const override { return false; }
  void read_in_key_order(const compare::Key& /*after*/, const compare::Key& /*through*/, std::size_t /*limit*/,
                         const compare::RowVisitor& /*visit*/) override {
    compare::reject_request("the target cannot read a range of keys");
  }
  [[nodiscard]] compare::Key read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) override;
  [[nodiscard]] bool find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) override;
  [[nodiscard]] std::vector<compare::Sequence> sequences() override { return {}; }
  [[nodiscard]] compare::SequenceChange advance(const compare::Sequence& /*source*/) override {
    return {.problem = "the target has no sequences"};
  }

 private:
  [[nodiscard]] bool is_stale(JsonValue field) const;
  void visit_rows(const RowPage& page, const compare::RowVisitor& visit);
  [[nodiscard]] bool load_sample();
  [[nodiscard]] compare::Key padded(compare::Key key) const;

  TypedTarget target_;
  mirror::Table table_;
  TableFacts facts_;
  const TypedTable typed_ = target_.typed(table_);
  std::unordered_map<std::size_t, compare::ArrayJson> arrays_;  // by position in columns_
  std::vector<compare::Column> columns_;
  std::unordered_map<std::string_view, std::size_t> positions_;  // in columns_
  std::vector<compare::Column> key_;
  JsonDocument row_document_;
  // A stored row shows how the keys are spelled, and in which order the target expects their fields.
  JsonDocument sample_document_;
  JsonValue sample_;
  std::vector<std::size_t> key_order_;
};

std::optional<compare::KeyIndex> VerifiedTable::find_index(const std::vector<std::string>& key) {
  std::vector<std::string> known;
  for (const TableColumn& column : table_.columns) {
    if (column.key) known.push_back(column.name);
  }
  const bool is_unknown = !facts_.key && table_.columns.empty();
  if (facts_.key) known = *facts_.key;
  if (facts_.key_may_be_longer) std::erase_if(known, [&](const std::string& name) { return std::ranges::count(key, name) == 0; });
  if (!is_unknown && !std::ranges::is_permutation(known, key)) return std::nullopt;
  return compare::KeyIndex{.columns = key};
}

void VerifiedTable::select(const std::vector<compare::Column>& columns, const compare::KeyIndex& /*index*/) {
  columns_ = columns;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    positions_.emplace(columns_[i].name, i);
    if (columns_[i].key) key_.push_back(columns_[i]);
    const auto described = std::ranges::find(table_.columns, columns_[i].name, &TableColumn::name);
    if (columns_[i].form == compare::Form::kJson && described != table_.columns.end() && described->type.kind == TypeKind::kList)
      arrays_.try_emplace(i, described->type);
  }
}

// A further column of a table with fixed columns may belong to its owner. A transform adds its columns to the table's description.
bool VerifiedTable::is_stale(JsonValue field) const {
  const std::string_view name = field.key();
  return !facts_.columns && !field.is_null() && !name.starts_with('_') && !name.starts_with('@') &&
         std::ranges::count(table_.columns, name, &TableColumn::name) == 0;
}

void VerifiedTable::visit_rows(const RowPage& page, const compare::RowVisitor& visit) {
  std::vector<std::string> texts(columns_.size());
  std::vector<std::optional<std::string_view>> values;
  for (const StoredRow& row : page.rows) {
    values.assign(columns_.size(), std::nullopt);
    bool has_stale_field = false;
    for (const JsonValue field : row_document_.parse(row.values)) {
      const auto found = positions_.find(field.key());
      if (found == positions_.end()) {
        has_stale_field = has_stale_field || is_stale(field);
      } else if (const auto array = arrays_.find(found->second); array != arrays_.end() && !field.is_null()) {
        values[found->second] = array->second.of(field);
      } else if (!field.is_null()) {
        values[found->second] = compare::compared_text(columns_[found->second], field, texts[found->second]);
      }
    }
    visit({.values = values, .has_stale_field = has_stale_field});
  }
}

compare::Key VerifiedTable::read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) {
  const std::string_view after = cursor.empty() ? std::string_view() : cursor.front();
  const RowPage page = target_.read(table_, {.cursor = after, .limit = std::min(limit, kVerifiedPageRows)});
  visit_rows(page, visit);
  return page.cursor.empty() ? compare::Key() : compare::Key{page.cursor};
}

// Returns false if the table is empty.
bool VerifiedTable::load_sample() {
  if (sample_.exists()) return true;
  const RowPage page = target_.read(table_, {});
  if (page.rows.empty()) return false;
  sample_ = sample_document_.parse(page.rows[0].values);
  key_order_.resize(key_.size());
  std::iota(key_order_.begin(), key_order_.end(), 0);
  // A document's id has the fields in the order of the source's index, which the comparison does not know.
  std::vector<std::size_t> order = key_order_;
  for (int tried = 0; key_.size() > 1 && tried < kKeyOrdersTriedMax; ++tried) {
    std::vector<Field> key;
    key.reserve(order.size());
    for (const std::size_t part : order) key.push_back({.name = key_[part].name, .value = sample_[key_[part].name]});
    if (!target_.read(table_, {.matches = {&key, 1}, .matches_key = true}).rows.empty()) {
      key_order_ = order;
      break;
    }
    if (!std::ranges::next_permutation(order).found) break;
  }
  return true;
}

compare::Key VerifiedTable::padded(compare::Key key) const {
  for (std::size_t i = 0; i < key_.size(); ++i) {
    const auto described = std::ranges::find(table_.columns, key_[i].name, &TableColumn::name);
    compare::add_padding(key_[i], described == table_.columns.end() ? 0 : described->type.precision, key.at(i));
  }
  return key;
}

bool VerifiedTable::find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) {
  if (!load_sample()) return true;
  // Each row must be visited once.
  std::set spellings(keys.begin(), keys.end());
  for (const compare::Key& key : keys) spellings.insert(padded(key));
  std::string list = "[";
  for (const compare::Key& key : spellings) {
    list += list.size() > 1 ? ",[" : "[";
    for (const std::size_t part : key_order_) {
      if (list.back() != '[') list += ',';
      compare::append_event_value(key_[part], key.at(part), sample_[key_[part].name], list);
    }
    list += ']';
  }
  JsonDocument document;
  std::vector<std::vector<Field>> matches;
  for (const JsonValue key : document.parse(list + ']')) {
    std::vector<Field>& fields = matches.emplace_back();
    for (const JsonValue value : key) fields.push_back({.name = key_[key_order_[fields.size()]].name, .value = value});
  }
  RowPage page;
  do {
    const std::string cursor = std::move(page.cursor);
    try {
      page = target_.read(table_, {.matches = matches, .matches_key = true, .cursor = cursor, .limit = kVerifiedPageRows});
    } catch (const RecordError&) {
      return false;
    }
    visit_rows(page, visit);
  } while (!page.cursor.empty());
  return true;
}

}  // namespace

std::string verify_action(TableTarget& target, const Context& context, const ActionRequest& request, bool shared) {
  if (request.name == compare::kDescribe.name) {
    JsonDocument document;
    const JsonValue arguments = document.parse(request.arguments);
    if (arguments["step"].exists()) return count_target_rows(target, context, arguments);
  }
  const auto open = [&](const std::string& schema, const std::string& name) {
    std::optional<Table> table = find_mirrored_table(target, context, schema, name);
    if (!table) {
      compare::reject_request(fmt::format("the sink has not received table {}", cdc::TableInfo{.schema = schema, .name = name}.label()));
    }
    std::optional<TableFacts> facts = target.inspect(table->name);
    if (!facts) compare::reject_request(fmt::format("the target has no table {}", table->name));
    return std::make_unique<VerifiedTable>(target, context, *std::move(table), *std::move(facts));
  };
  return compare::act_on_target(context, request, open, shared);
}

}  // namespace sluice::mirror
