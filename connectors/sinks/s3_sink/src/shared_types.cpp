// SPDX-License-Identifier: Apache-2.0
#include "shared_types.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <iterator>

#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

#include "key_template.hpp"

namespace sluice::s3 {
namespace {

constexpr const char* kTypeConflict = "parquet.type_conflict";
constexpr const char* kColumnsDiffer = "parquet.columns_differ";
constexpr std::string_view kDeclaredPrefix = "declared ";
constexpr std::string_view kSchemaMark("\0schema", 7);  // in place of a column's path: a file took its types from a table schema
constexpr std::string_view kLayoutMark("\0layout", 7);  // Dataset::has_first_layout is false
constexpr std::string_view kShapeMark("\0shape ", 7);   // followed by a hash of a file's columns
// The mark of each member of Dataset::types that is true. In a state object that counts as empty, it has an empty list.
constexpr std::array<std::pair<std::string_view, bool parquet::TypeSettings::*>, 3> kSettingMarks{
    {{{"\0native", 7}, &parquet::TypeSettings::native_types},
     {{"\0narrow", 7}, &parquet::TypeSettings::narrow_numbers},
     {{"\0infers", 7}, &parquet::TypeSettings::infer_types}}};
constexpr std::size_t kKnownDatasetsMax = 10'000;

// Such as {"price":["double","integer"]}.
std::string encode_name_sets(const SharedTypes::NameSets& types) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const auto& [path, names] : types) json.key(path).strings(names);
  json.end_object();
  return out + '\n';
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

// `json` must be valid.
parquet::TypeSettings decode_type_settings(std::string_view json) {
  JsonDocument document;
  const JsonValue state = document.parse(json);
  parquet::TypeSettings settings;
  for (const auto& [mark, member] : kSettingMarks) settings.*member = state[mark].exists();
  return settings;
}

// The types that the other files give a column. A double takes precedence over an integer, and a timestamp over a date.
parquet::TypesByPath known_types(const SharedTypes::NameSets& types, bool infer_types) {
  parquet::TypesByPath known;
  for (const auto& [path, names] : types) {
    for (const std::string name : {"date", "timestamp", "timestamptz", "string"}) {
      // A list's element is also a string if all lists were empty.
      if (infer_types && names.contains(name) && (name != "string" || !path.ends_with("[]"))) known[path] = parse_type(name);
    }
    if (names.contains("boolean")) known[path] = {.kind = TypeKind::kBool};
    if (names.contains("integer") || names.contains("int64"))
      known[path] = {.kind = TypeKind::kInt64, .is_guess = !names.contains("int64")};
    if (names.contains("double")) known[path] = {.kind = TypeKind::kDouble};
  }
  return known;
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
    const bool is_hive_value = is_hive_level && piece.size() > 1 && piece != "{topic}" && piece != "{stream}" && piece != "{table}";
    out += is_hive_value || piece == "{partition}" || std::ranges::find(kTimes, piece) != kTimes.end() ? "*" : piece;
  }
  return out;
}

struct StoredColumn {
  std::string path{};
  std::string family{};  // "integer" is an int64 whose values a double also holds
  std::string exact{};
};

// The columns of a file that have a type.
std::vector<StoredColumn> typed_columns(const parquet::Schema& schema, const parquet::FileLayout& layout) {
  std::vector<StoredColumn> columns;
  for (parquet::ColumnId id = parquet::kRoot + 1; id < schema.size(); ++id) {
    const parquet::Column& column = schema[id];
    const parquet::Column& parent = schema[column.parent];
    const Type stored = layout.type_of(schema, id);
    const TypeKind kind = stored.kind;
    if (kind == TypeKind::kUnknown || layout.omits(schema, id) || (parent.type == TypeKind::kMap && id == parent.children.front()))
      continue;
    std::string exact = column.type == TypeKind::kUnknown || column.is_guess ? format_type(stored) : schema.describe(id);
    exact = exact.substr(0, std::min(exact.find('<'), exact.find("(us)")));
    std::string family = column.is_guess ? "integer" : exact;
    if (kind == TypeKind::kDecimal) family = fmt::format("decimal with scale {}", column.scale);
    if (column.is_unsigned) family = exact = "uint64";
    // Nulls say nothing about the range of the other files' integers.
    if (column.type == TypeKind::kUnknown && kind == TypeKind::kInt64) family = "integer";
    columns.push_back({schema.path(id), std::move(family), std::move(exact)});
  }
  return columns;
}

// A reader casts every file to the types of the first. Between integers, that is exact or fails.
bool have_conflict(std::set<std::string> names) {
  if (names.contains("integer") || names.contains("int64")) names.erase("int32");
  if (names.contains("int64")) names.erase("integer");
  return names.size() > 1;
}

bool is_mark(const std::string& path) {
  return path.starts_with('\0');
}

// The paths that only the file has, and with `compares_both` those that only the earlier files have.
std::vector<std::string> unshared_paths(const std::vector<StoredColumn>& columns, const SharedTypes::NameSets& earlier,
                                        bool compares_both) {
  std::set<std::string> own;
  for (const StoredColumn& column : columns) own.insert(column.path);
  std::vector<std::string> paths;
  std::ranges::copy_if(own, std::back_inserter(paths), [&](const std::string& path) { return !earlier.contains(path); });
  for (const auto& [path, names] : earlier) {
    if (compares_both && !is_mark(path) && !own.contains(path)) paths.push_back(path);
  }
  return paths;
}

}  // namespace

parquet::FileLayout Dataset::common_layout() const {
  parquet::FileLayout common = layout;
  common.omits_originals = keeps_originals();
  return common;
}

std::string_view Dataset::table_name() const {
  return std::string_view(name).substr(0, name.rfind('/', name.find('*')));
}

SharedTypes::SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part, std::string_view stem)
    : store_(store),
      context_(context),
      settings_{.native_types = settings.native_types, .narrow_numbers = settings.narrow_numbers, .infer_types = settings.infer_types},
      state_directory_(settings.state_directory()),
      dataset_path_(dataset_pattern(settings.path_template)),
      conflicts_key_(fmt::format("{}{}/{}-{:.16}.conflicts", state_directory_, key_segment(context.connector_key()), stem,
                                 aws::sha256_hex(settings.path_template))) {
  const std::string pattern = dataset_pattern(settings.path_template);
  const auto has = [&](std::string_view placeholder) { return pattern.find(placeholder) != std::string::npos; };
  if (has("{key}") || has("{field.") || has("{header."))
    topic_dataset_ = fmt::format("{} for topic {}/{}", settings.path_template, part.stream(), part.topic());
  parquet::Schema declared;
  for (const auto& [name, type] : settings.parquet.columns)
    declared.declare(declared.member(parquet::kRoot, name), type, parquet::Origin::kDeclared);
  for (const StoredColumn& column : typed_columns(declared, {.allows_null_type = true})) declared_.insert(column.path);
  for (const std::string_view level : path_levels(settings.path_template)) {
    const std::string name(level.substr(0, level.find('=')));
    if (name.size() < level.size())
      partition_names_[name] = name.find('.') == std::string::npos && level == fmt::format("{0}={{field.{0}}}", name);
  }
  conflicts_ = decode_name_sets(store_.get(conflicts_key_).value_or("{}"), conflicts_key_)["datasets"];
  for (const std::string& dataset : std::set(conflicts_)) show(dataset, load(dataset));
}

std::string SharedTypes::dataset_of(const NameTemplate::Input& input, JsonValue payload) {
  std::string dataset;
  dataset_path_.render(input, payload, dataset);
  return dataset.empty() ? "./" : dataset;
}

std::string SharedTypes::types_key(const std::string& dataset) const {
  return fmt::format("{}types-{:.32}.json", state_directory_, aws::sha256_hex(dataset));
}

SharedTypes::NameSets SharedTypes::load(const std::string& dataset) {
  const std::string key = types_key(dataset);
  return decode_name_sets(store_.get(key).value_or("{}"), key);
}

bool SharedTypes::follows_schemas(const NameTemplate::Input& input, JsonValue payload, const parquet::Tables& tables) {
  std::string dataset = dataset_of(input, payload);
  if (const auto known = follows_schemas_.find(dataset); known != follows_schemas_.end()) return known->second;
  const NameSets types = load(dataset);
  if (follows_schemas_.size() >= kKnownDatasetsMax) follows_schemas_.clear();
  return follows_schemas_[std::move(dataset)] = types.contains(std::string(kSchemaMark)) || (types.empty() && !tables.has_inferred());
}

const DatasetPtr& SharedTypes::recall(const std::string& dataset) {
  const std::string key = types_key(dataset);
  const std::optional<std::string> stored = store_.get(key);
  const NameSets types = decode_name_sets(stored.value_or("{}"), key);
  return remember(dataset, types, stored ? decode_type_settings(*stored) : settings_);
}

const DatasetPtr& SharedTypes::remember(const std::string& dataset, const NameSets& types, parquet::TypeSettings settings) {
  Dataset known{.name = dataset, .has_first_layout = !types.empty() && !types.contains(std::string(kLayoutMark)), .types = settings};
  known.layout.allows_null_type = known.has_first_layout;
  for (const auto& [name, holds_field] : partition_names_) {
    if (holds_field && !known.has_first_layout) known.layout.omitted.insert(name);
  }
  known.layout.known_types = known_types(types, settings.infer_types);
  known.layout.omits_nulls = settings.infer_types;
  if (datasets_.size() >= kKnownDatasetsMax) datasets_.clear();
  last_dataset_.reset();
  return datasets_[dataset] = std::make_shared<Dataset>(std::move(known));
}

const DatasetPtr& SharedTypes::find(const NameTemplate::Input& input, JsonValue payload, const std::string& directory) {
  if (last_dataset_ && directory == last_directory_) return last_dataset_;
  const std::string dataset = dataset_of(input, payload);
  const auto known = datasets_.find(dataset);
  const DatasetPtr& found = known != datasets_.end() ? known->second : recall(dataset);
  last_directory_ = directory;
  return last_dataset_ = found;
}

void SharedTypes::reset(const NameTemplate::Input& input, JsonValue payload) {
  const std::string dataset = dataset_of(input, payload);
  reset(dataset, recall(dataset)->types);
}

void SharedTypes::reset(const std::string& dataset, parquet::TypeSettings settings) {
  NameSets marks;
  for (const auto& [mark, member] : kSettingMarks) {
    if (settings.*member) marks.try_emplace(std::string(mark));
  }
  const std::string empty = encode_name_sets(marks);
  for (const std::string& name : {dataset, topic_dataset_}) {
    if (name.empty() || store_.get(types_key(name)).value_or(empty) == empty) continue;
    store_.put(types_key(name), empty);
    show(name, {});
    context_.resolve_condition(kColumnsDiffer, name);
  }
  follows_schemas_.erase(dataset);
  remember(dataset, {}, settings);
}

bool SharedTypes::is_declared(std::string_view path) const {
  const bool may_be_in_envelope = path.starts_with("before.") || path.starts_with("after.");
  return declared_.contains(path) || (may_be_in_envelope && declared_.contains(path.substr(path.find('.') + 1)));
}

void SharedTypes::add_types(const File& file, NameSets& types) const {
  for (const StoredColumn& column : typed_columns(*file.schema, file.dataset->common_layout()))
    types[column.path].insert(std::string(is_declared(column.path) ? kDeclaredPrefix : "") + column.family);
}

void SharedTypes::add_file(const File& file, NameSets& types) {
  const Dataset& dataset = *file.dataset;
  const std::vector<StoredColumn> columns = typed_columns(*file.schema, dataset.common_layout());
  std::set<std::string> exact;
  for (const StoredColumn& column : columns) exact.insert(column.path + '\0' + column.exact);
  const std::string shape = fmt::format("{}{:.16}", kShapeMark, aws::sha256_hex(fmt::format("{}", fmt::join(exact, "\n"))));
  const bool is_first = types.empty();
  const bool is_new = !types.contains(shape);
  // The first layout recorded no shapes.
  const bool knows_shapes = std::ranges::any_of(types, [](const auto& entry) { return entry.first.starts_with(kShapeMark); });
  const std::vector<std::string> unshared = unshared_paths(columns, types, knows_shapes);
  add_types(file, types);
  types[shape].insert("used");
  if (file.table->has_table_schema) types[std::string(kSchemaMark)].insert("used");
  if (!dataset.has_first_layout) types[std::string(kLayoutMark)].insert("2");
  for (const auto& [mark, member] : kSettingMarks) {
    if (dataset.types.*member) types[std::string(mark)].insert("used");
  }
  if (!is_new) return;
  std::string problem;
  std::string hint =
      "Read the files with union_by_name = true in DuckDB, or with a schema in pyarrow. Declare optional fields in parquet.columns.";
  if (!is_first && !unshared.empty()) {
    problem = fmt::format("only some files have the columns {:.1000}", fmt::format("{}", fmt::join(unshared, ", ")));
  } else if (knows_shapes && conflicting_columns(types).empty()) {
    problem = "a column has another type or precision in some files";
  }
  for (const auto& [name, holds_field] : partition_names_) {
    const auto has_name = [&partition = name](const StoredColumn& column) {
      return ::strcasecmp(column.path.c_str(), partition.c_str()) == 0;
    };
    if (holds_field || std::ranges::none_of(columns, has_name)) continue;
    problem = fmt::format("the directories {}= hide the column of that name", name);
    hint = "Give the level another name in path_template, or turn off Hive partitioning in the reader.";
  }
  if (problem.empty()) return;
  context_.raise_condition({.code = kColumnsDiffer,
                            .subject = dataset.name,
                            .text = fmt::format("{} is not one table to a reader with default options: {}", dataset.name, problem),
                            .hint = hint});
  context_.sync_conditions();  // the stored shape prevents a second report
}

bool SharedTypes::exchange(const std::vector<File>& files) {
  std::map<std::string, std::map<parquet::SchemaPtr, const File*>> by_dataset;
  for (const File& file : files) {
    by_dataset[file.dataset->name][file.schema] = &file;
    // Records without a description are one table, even in separate directories.
    if (!file.table->is_described && !topic_dataset_.empty()) by_dataset[topic_dataset_][file.schema] = &file;
  }
  bool has_added = false;
  for (const auto& [dataset, distinct] : by_dataset) {
    context_.throw_if_cancelled();
    const NameSets stored = load(dataset);
    NameSets types = stored;
    for (const auto& [schema, file] : distinct) dataset == topic_dataset_ ? add_types(*file, types) : add_file(*file, types);
    if (types != stored) store_.put(types_key(dataset), encode_name_sets(types));
    has_added = has_added || types != stored;
    parquet::TypeSettings settings;
    for (const auto& [mark, member] : kSettingMarks) settings.*member = types.contains(std::string(mark));
    remember(dataset, types, settings);
    show(dataset, types);
  }
  return has_added;
}

std::vector<std::string> SharedTypes::conflicting_columns(const NameSets& types) const {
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
  return columns;
}

void SharedTypes::show(const std::string& dataset, const NameSets& types) {
  const std::vector<std::string> columns = conflicting_columns(types);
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
                       "A column with only nulls is written as string. "
                       "Each existing file is exact: cast its columns when you read it, or write the records again to a new directory. "
                       "If the warning stays, delete the state object {} and restart the connector.",
                       types_key(dataset))});
}

}  // namespace sluice::s3
