// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>

#include "client.hpp"
#include "plain_names.hpp"

namespace sluice::mongodb_sink {

struct Collection {
  std::string name{};
  bool is_time_series = false;
  std::vector<std::string> date_fields{};  // with the time field of a time series
  std::optional<bool> has_native_types{};  // unknown until the first described row
};

// The name and type need no privilege; the options need listCollections.
[[nodiscard]] Document list_request(const std::string& name, bool with_options);

// Records that the modes `insert` and `upsert` must write native types to this collection.
void mark_native_types(Client& client, const Settings& settings, const std::string& name);

// Chooses each record's collection, and caches what the server says about it.
class Collections {
 public:
  explicit Collections(const Settings& settings) : settings_(settings), template_(settings.collection_template()) {}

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
  // Checks the collection if it does not depend on the record.
  void check(Client& client);
  void reserve(std::string_view topic) { plain_names_.reserve(topic); }
  void clear() { cache_.clear(); }

 private:
  const Settings& settings_;
  NameTemplate template_;
  PlainNames plain_names_{settings_};
  std::string name_;
  std::map<std::string, Collection> cache_;
};

}  // namespace sluice::mongodb_sink
