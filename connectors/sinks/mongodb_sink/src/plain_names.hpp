// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "client.hpp"
#include "connectors/lib/documents/assigned_topics.hpp"

namespace sluice::mongodb_sink {

[[nodiscard]] TransientError shared_collection(std::string_view other, std::string_view topic, std::string_view collection);

// With `collection = "{plain_name}"`, keeps the default name of a collection working where the two differ.
class PlainNames {
 public:
  explicit PlainNames(const Settings& settings) : settings_(settings) {}

  [[nodiscard]] bool applies(std::string_view plain, std::string_view default_name) const {
    return plain != default_name && settings_.collection == "{plain_name}" && settings_.is_target_name(default_name);
  }
  // Returns the default name if a collection has it already.
  [[nodiscard]] const std::string& choose(Client& client, const std::string& plain, const std::string& default_name);
  // Outside cdc mode. Also returns the topic's name if another topic has the plain name, or is called so. The view records the owner.
  // Throws TransientError if no name is left.
  [[nodiscard]] const std::string& claim(Client& client, const std::string& plain, const std::string& topic,
                                         const documents::AssignedTopics& topics);
  // Creates a view under the default name of a chosen collection, which need not exist yet.
  void create_view(Client& client, const std::string& collection) const;
  void drop_view(Client& client, const std::string& collection) const;

 private:
  const Settings& settings_;
  std::map<std::string, std::string> chosen_;  // by default name
};

// Names a view on the collection other than that of its default name. Empty if the user can list none.
[[nodiscard]] std::string find_foreign_view(Client& client, const std::string& collection);

}  // namespace sluice::mongodb_sink
