// SPDX-License-Identifier: Apache-2.0
#include "shared_types.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include <sluice/outcome.hpp>

#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr const char* kTypeConflict = "parquet.type_conflict";
constexpr std::string_view kDeclaredPrefix = "declared ";
constexpr std::string_view kSchemaMark("\0schema", 7);  // in place of a column's path: a file took its types from a table schema
constexpr std::size_t kKnownDatasetsMax = 10'000;

// Such as {"price":["double","integer"]}.
std::string encode_name_sets(const SharedTypes::NameSets& types) {
  std::string out = "{";
  for (const auto& [path, names] : types) {
    if (out.size() > 1) out += ',';
    append_json_string(path, out);
    out += ":[";
    for (const std::string& name : names) {
      if (out.back() != '[') out += ',';
      append_json_string(name, out);
    }
    out += ']';
  }
  return out + "}\n";
}

SharedTypes::NameSets decode_name_sets(std::string_view json, const std::string& key) {
  SharedTypes::NameSets types;
  JsonDocument document;
  try {
    for (const JsonValue column : document.parse(json)) {
      for (const JsonValue name : column) types[std::string(column.key())].emplace(name.text());
    }
  } catch (const RecordError&) {
    throw FatalError("s3.corrupt_state", "the state object " + key + " is corrupt", {.hint = "delete it; the sink writes it again"});
  }
  return types;
}

// Replaces the placeholders whose values belong to one dataset with "*". A topic always has its own, so that it can be given one.
std::string dataset_pattern(std::string_view pattern) {
  constexpr auto kTimes = std::to_array<std::string_view>({"{date}", "{year}", "{month}", "{day}", "{hour}", "{minute}"});
  std::string out;
  bool is_hive_level = false;
  while (!pattern.empty()) {
    const std::string_view piece = pattern.substr(0, pattern.front() == '{' ? pattern.find('}') + 1 : 1);
    pattern.remove_prefix(piece.size());
    if (piece == "=" || piece == "/") is_hive_level = piece == "=";
    const bool is_hive_value = is_hive_level && piece.size() > 1 && piece != "{topic}" && piece != "{stream}";
    out += is_hive_value || piece == "{partition}" || std::ranges::find(kTimes, piece) != kTimes.end() ? "*" : piece;
  }
  return out;
}

// The paths and types of the columns that have a type. "integer" is an int64 whose values a double also holds.
std::vector<std::pair<std::string, std::string>> typed_columns(const parquet::Schema& schema) {
  std::vector<std::pair<std::string, std::string>> columns;
  for (parquet::ColumnId id = parquet::kRoot + 1; id < schema.size(); ++id) {
    const parquet::Column& column = schema[id];
    const parquet::Column& parent = schema[column.parent];
    if (column.type == TypeKind::kUnknown || (parent.type == TypeKind::kMap && id == parent.children.front())) continue;
    std::string name = column.is_guess ? "integer" : schema.describe(id);
    if (column.type == TypeKind::kDecimal) name = fmt::format("decimal with scale {}", column.scale);
    columns.emplace_back(schema.path(id), name.substr(0, std::min(name.find('<'), name.find("(us)"))));
  }
  return columns;
}

// A reader that joins the files loses nothing when it widens small integers.
bool have_conflict(std::set<std::string> names) {
  if (names.contains("integer") || names.contains("int64") || names.contains("double")) names.erase("int32");
  if (names.contains("int64") || names.contains("double")) names.erase("integer");
  return names.size() > 1;
}

}  // namespace

SharedTypes::SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part, std::string_view stem)
    : store_(store),
      context_(context),
      state_directory_(settings.state_directory()),
      dataset_path_(dataset_pattern(settings.path_template)),
      conflicts_key_(fmt::format("{}{}/{}-{:.16}.conflicts", state_directory_, key_segment(context.connector_key()), stem,
                                 aws::sha256_hex(settings.path_template))) {
  if (PathTemplate(dataset_pattern(settings.path_template)).uses_content())
    topic_dataset_ = fmt::format("{} for topic {}/{}", settings.path_template, part.stream(), part.topic());
  parquet::Schema declared;
  for (const auto& [name, type] : settings.parquet.columns)
    declared.declare(declared.member(parquet::kRoot, name), type, parquet::Origin::kDeclared);
  for (const auto& [path, type] : typed_columns(declared)) declared_.insert(path);
  conflicts_ = decode_name_sets(store_.get(conflicts_key_).value_or("{}"), conflicts_key_)["datasets"];
  for (const std::string& dataset : std::set(conflicts_)) exchange(dataset, {});
}

std::string SharedTypes::dataset_of(const NameTemplate::Input& input, JsonValue payload) {
  std::string dataset;
  dataset_path_.render(input, payload, dataset);
  return dataset.empty() ? "./" : dataset;
}

std::string SharedTypes::types_key(const std::string& dataset) const {
  return fmt::format("{}types-{:.32}.json", state_directory_, aws::sha256_hex(dataset));
}

bool SharedTypes::follows_schemas(const NameTemplate::Input& input, JsonValue payload, const parquet::Tables& tables) {
  std::string dataset = dataset_of(input, payload);
  if (const auto known = follows_schemas_.find(dataset); known != follows_schemas_.end()) return known->second;
  const std::string key = types_key(dataset);
  const NameSets types = decode_name_sets(store_.get(key).value_or("{}"), key);
  if (follows_schemas_.size() >= kKnownDatasetsMax) follows_schemas_.clear();
  return follows_schemas_[std::move(dataset)] = types.contains(std::string(kSchemaMark)) || (types.empty() && !tables.has_inferred());
}

void SharedTypes::add_file(const NameTemplate::Input& input, JsonValue payload, const parquet::TablePtr& table) {
  files_[dataset_of(input, payload)].insert(table);
  // Records without a description are one table, even in separate directories.
  if (!table->is_described && !topic_dataset_.empty()) files_[topic_dataset_].insert(table);
}

bool SharedTypes::is_declared(std::string_view path) const {
  const bool may_be_in_envelope = path.starts_with("before.") || path.starts_with("after.");
  return declared_.contains(path) || (may_be_in_envelope && declared_.contains(path.substr(path.find('.') + 1)));
}

void SharedTypes::collect_types(const parquet::Schema& schema, NameSets& types) const {
  for (const auto& [path, type] : typed_columns(schema)) types[path].insert(std::string(is_declared(path) ? kDeclaredPrefix : "") + type);
}

bool SharedTypes::exchange() {
  bool has_added = false;
  for (const auto& [dataset, tables] : files_) {
    context_.throw_if_cancelled();
    NameSets own;
    for (const parquet::TablePtr& table : tables) {
      collect_types(*table->schema, own);
      if (table->has_table_schema) own[std::string(kSchemaMark)].insert("used");
    }
    has_added = exchange(dataset, own) || has_added;
  }
  return has_added;
}

bool SharedTypes::exchange(const std::string& dataset, const NameSets& own) {
  const std::string key = types_key(dataset);
  NameSets all = decode_name_sets(store_.get(key).value_or("{}"), key);
  bool has_added = false;
  for (const auto& [path, names] : own) {
    for (const std::string& name : names) has_added = all[path].insert(name).second || has_added;
  }
  if (has_added) store_.put(key, encode_name_sets(all));
  show(dataset, key, all);
  return has_added;
}

void SharedTypes::show(const std::string& dataset, const std::string& key, const NameSets& types) {
  std::vector<std::string> columns;
  for (const auto& [path, names] : types) {
    std::set<std::string> compared;  // a declaration settles the types that the column had without one
    for (const std::string& name : names) {
      if (name.starts_with(kDeclaredPrefix)) {
        compared.insert(name.substr(kDeclaredPrefix.size()));
      } else if (!is_declared(path)) {
        compared.insert(name);
      }
    }
    if (have_conflict(compared)) columns.push_back(fmt::format("{:.200} ({})", path, fmt::join(compared, ", ")));
  }
  if (columns.empty() == conflicts_.contains(dataset)) {
    std::set<std::string> changed = conflicts_;
    if (changed.erase(dataset) == 0) changed.insert(dataset);
    store_.put(conflicts_key_, encode_name_sets({{"datasets", changed}}));
    conflicts_ = std::move(changed);
    if (columns.empty()) context_.clear_condition(kTypeConflict, dataset);
  }
  if (columns.empty()) return;
  context_.set_condition(
      {.code = kTypeConflict,
       .subject = dataset,
       .text = fmt::format("the files in {} have conflicting types, so a query across them can round or convert values: {:.1000}", dataset,
                           fmt::format("{}", fmt::join(columns, ", "))),
       .hint =
           fmt::format("Declare these columns in parquet.columns, or give each topic its own directory with {{topic}} in path_template. "
                       "Each existing file is exact: cast its columns when you read it, or write the records again to a new directory. "
                       "If the warning stays, delete the state object {} and restart the connector.",
                       key)});
}

}  // namespace sluice::s3
