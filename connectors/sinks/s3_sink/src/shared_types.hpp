// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>

#include "connectors/lib/parquet/tables.hpp"
#include "hive_path.hpp"
#include "object_store.hpp"

namespace sluice::s3 {

// Finds columns whose type differs between files that a query reads together, whichever sink, topic or worker wrote them.
//
// Such files form a dataset: a directory with all its times and Hive-style `name=value` levels. A state object holds every type that a
// column of the dataset has had. Types are only added, so a worker repairs a lost update at its next exchange.
// One instance serves one partition.
class SharedTypes {
 public:
  using NameSets = std::map<std::string, std::set<std::string>>;

  // Shows the conflicts that the partition has met earlier, if they still exist. `stem` identifies the partition.
  SharedTypes(const SinkSettings& settings, ObjectStore& store, Context& context, const Assignment& part, std::string_view stem);

  // Whether the record's dataset takes its types from cdc::kTableSchemaHeader. One that began with inferred types keeps them, so that
  // its files agree.
  [[nodiscard]] bool follows_schemas(const NameTemplate::Input& input, JsonValue payload, const parquet::Tables& tables);
  // Call it for the first record of each file.
  void add_file(const NameTemplate::Input& input, JsonValue payload, const parquet::TablePtr& table);
  // Adds the files' types to the state objects, and sets a condition for each dataset with a conflict. Returns true if it added a type.
  [[nodiscard]] bool exchange();
  void clear_files() { files_.clear(); }

 private:
  [[nodiscard]] std::string dataset_of(const NameTemplate::Input& input, JsonValue payload);
  [[nodiscard]] std::string types_key(const std::string& dataset) const;
  void collect_types(const parquet::Schema& schema, NameSets& types) const;
  [[nodiscard]] bool is_declared(std::string_view path) const;
  bool exchange(const std::string& dataset, const NameSets& own);
  void show(const std::string& dataset, const std::string& key, const NameSets& types);

  ObjectStore& store_;
  Context& context_;
  std::string state_directory_;
  HivePath dataset_path_;
  std::string topic_dataset_;  // if the records' content spreads the topic over several datasets
  std::set<std::string, std::less<>> declared_;
  std::map<std::string, std::set<parquet::TablePtr>> files_;  // by dataset
  std::map<std::string, bool> follows_schemas_;               // by dataset
  std::string conflicts_key_;
  std::set<std::string> conflicts_;  // the datasets that the object at conflicts_key_ lists
};

}  // namespace sluice::s3
