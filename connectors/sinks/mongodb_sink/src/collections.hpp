// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/name_template.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

struct Collection {
  std::string name{};
  bool is_time_series = false;
  std::vector<std::string> date_fields{};  // with the time field of a time series
};

// The name and type need no privilege; the options need listCollections.
[[nodiscard]] Document list_request(const std::string& name, bool with_options);

// Chooses each record's collection, and caches what the server says about it.
class Collections {
 public:
  explicit Collections(const Settings& settings) : settings_(settings), template_(settings.collection_template()) {}

  // False if `collection` names one collection.
  [[nodiscard]] bool depends_on_record() const {
    return settings_.collection.empty() || !template_.is_constant() || !settings_.topic_collections.empty();
  }
  // Throws RecordError for an invalid name. `fallback` is the name if `collection` is not set.
  [[nodiscard]] const std::string& name_for(const Batch& batch, const Record& record, std::string_view fallback);
  // Valid until the next call. Throws a retried error if the sink cannot write to this kind of collection.
  [[nodiscard]] const Collection& find(Client& client, const std::string& name);
  // Checks the collection if it does not depend on the record.
  void check(Client& client);
  void clear() { cache_.clear(); }

 private:
  const Settings& settings_;
  NameTemplate template_;
  std::string name_;
  std::map<std::string, Collection> cache_;
};

}  // namespace sluice::mongodb_sink
