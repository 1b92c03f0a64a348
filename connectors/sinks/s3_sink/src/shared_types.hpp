// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "connectors/lib/parquet/file_layout.hpp"
#include "connectors/lib/parquet/tables.hpp"
#include "hive_path.hpp"
#include "object_store.hpp"

namespace sluice::s3 {

// The files that a query reads together: a directory with all its times and Hive-style `name=value` levels.
struct Dataset {
  std::string name{};
  // Release 3522de02 began it. New files keep that release's columns and types, so that they agree with its files.
  bool has_first_layout = false;
  parquet::TypeSettings types{};  // when the dataset began
  parquet::FileLayout layout{};

  // True if some files can have columns of originals.
  [[nodiscard]] bool keeps_originals() const { return types.native_types || types.infer_types; }
  // The layout of the columns that all files have.
  [[nodiscard]] parquet::FileLayout common_layout() const;
  // The name without its times and `name=value` levels.
  [[nodiscard]] std::string_view table_name() const;
};
using DatasetPtr = std::shared_ptr<const Dataset>;

// Finds the differences between the files of a dataset, whichever sink, topic or worker wrote them.
//
// A state object holds every type that a column of the dataset has had, and a hash of each set of columns. They are only added, so a
// worker repairs a lost update at its next exchange. One instance serves one partition.
class SharedTypes {
 public:
  using NameSets = std::map<std::string, std::set<std::string>>;

  struct File {
    DatasetPtr dataset{};
    parquet::TablePtr table{};
    parquet::SchemaPtr schema{};
  };

  // Shows the conflicts that the partition has met earlier, if they still exist. `stem` identifies the partition.
  SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part, std::string_view stem);

  // Whether the record's dataset takes its types from cdc::kTableSchemaHeader. One that began with inferred types keeps them, so that
  // its files agree.
  [[nodiscard]] bool follows_schemas(const NameTemplate::Input& input, JsonValue payload, const parquet::Tables& tables);
  // `directory` is the record's.
  [[nodiscard]] const DatasetPtr& find(const NameTemplate::Input& input, JsonValue payload, const std::string& directory);
  // Forgets the types of the record's dataset, whose files are gone. It keeps Dataset::types.
  void reset(const NameTemplate::Input& input, JsonValue payload);
  void reset(const std::string& dataset, parquet::TypeSettings settings);
  // The same for a dataset that a job begins, which follows the settings.
  void begin(const NameTemplate::Input& input, JsonValue payload) { reset(dataset_of(input, payload), settings_); }
  // Adds the files to the state objects, and reports each dataset whose files differ. Returns true if it added something.
  [[nodiscard]] bool exchange(const std::vector<File>& files);

 private:
  [[nodiscard]] std::string dataset_of(const NameTemplate::Input& input, JsonValue payload);
  [[nodiscard]] std::string types_key(const std::string& dataset) const;
  [[nodiscard]] NameSets load(const std::string& dataset);
  const DatasetPtr& remember(const std::string& dataset, const NameSets& types, parquet::TypeSettings settings);
  const DatasetPtr& recall(const std::string& dataset);
  void add_types(const File& file, NameSets& types) const;
  void add_file(const File& file, NameSets& types);
  [[nodiscard]] bool is_declared(std::string_view path) const;
  [[nodiscard]] std::vector<std::string> conflicting_columns(const NameSets& types) const;
  void show(const std::string& dataset, const NameSets& types);

  ObjectStore& store_;
  Context& context_;
  parquet::TypeSettings settings_;
  std::string state_directory_;
  HivePath dataset_path_;
  std::string topic_dataset_;  // if the records' content spreads the topic over several datasets
  std::set<std::string, std::less<>> declared_;
  std::map<std::string, bool> partition_names_;  // true if the level holds the field of that name
  std::map<std::string, DatasetPtr> datasets_;
  DatasetPtr last_dataset_;
  std::string last_directory_;
  std::map<std::string, bool> follows_schemas_;  // by dataset
  std::string conflicts_key_;
  std::set<std::string> conflicts_;  // the datasets that the object at conflicts_key_ lists
};

}  // namespace sluice::s3
