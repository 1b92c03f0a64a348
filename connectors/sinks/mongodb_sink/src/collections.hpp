// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>

#include "client.hpp"
#include "id_form.hpp"
#include "inferred_fields.hpp"
#include "plain_names.hpp"

namespace sluice::mongodb_sink {

struct Collection {
  std::string name{};
  bool is_time_series = false;
  std::vector<std::string> date_fields{};  // with the time field of a time series
  bool was_missing = false;
  // Each of these is unknown until a record needs it.
  std::optional<bool> has_native_types{};
  std::optional<InferredFields> inferred{};
  std::optional<IdForm> ids{};
  bool has_chosen_ids = false;
};

// The name and type need no privilege; the options need listCollections.
[[nodiscard]] Document list_request(const std::string& name, bool with_options);

// Records that the modes `insert` and `upsert` must write native types to this collection.
void mark_native_types(Client& client, const Settings& settings, const std::string& name);

// Chooses each record's collection, and caches what the server says about it.
class Collections {
 public:
  Collections(const Settings& settings, const documents::AssignedTopics& topics)
      : settings_(settings), topics_(topics), template_(settings.collection_template()) {}

  // False if `collection` names one collection.
  [[nodiscard]] bool depends_on_record() const {
    return settings_.collection.empty() || !template_.is_constant() || !settings_.topic_collections.empty();
  }
  // Throws RecordError for an invalid name. `fallback` is the name if `collection` is not set.
  [[nodiscard]] const std::string& name_for(Client& client, const Batch& batch, const Record& record, std::string_view fallback);
  // Valid until the next call. Throws a retried error if the sink cannot write to this kind of collection.
  [[nodiscard]] const Collection& find(Client& client, const std::string& name);
  // True if the collection was empty before its first described row. Call it after `find`.
  [[nodiscard]] bool has_native_types(Client& client, const std::string& name);
  // Infers the types of the row's new fields. Null if the collection has no inferred types. Call it after `find`.
  [[nodiscard]] const InferredFields* infer(Client& client, const std::string& name, const TableSchema* declared, JsonValue row);
  // A delete does not choose the form. Call it after `find`, and for a described row after `has_native_types`.
  [[nodiscard]] const IdForm& id_form(Client& client, const std::string& name, std::span<const TableColumn> columns, bool deletes);
  // Checks the collection if it does not depend on the record.
  void check(Client& client);
  // The assigned topics may have changed.
  void begin_batch() { checked_topic_.clear(); }
  void clear() { cache_.clear(); }

 private:
  void refuse_shared_name(const Batch::Location& origin);

  const Settings& settings_;
  const documents::AssignedTopics& topics_;
  NameTemplate template_;
  PlainNames plain_names_{settings_};
  std::string name_;
  std::string checked_topic_;
  std::map<std::string, Collection> cache_;
};

}  // namespace sluice::mongodb_sink
