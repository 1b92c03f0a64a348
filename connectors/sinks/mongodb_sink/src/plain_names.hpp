// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "client.hpp"

namespace sluice::mongodb_sink {

// With `collection = "{plain_name}"`, keeps the default name of a collection working where the two differ.
class PlainNames {
 public:
  explicit PlainNames(const Settings& settings) : settings_(settings) {}

  [[nodiscard]] bool applies(std::string_view plain, std::string_view default_name) const {
    return plain != default_name && settings_.collection == "{plain_name}" && settings_.is_target_name(default_name);
  }
  // Returns the default name if a collection has it already.
  [[nodiscard]] const std::string& choose(Client& client, const std::string& plain, const std::string& default_name);
  // Outside cdc mode. Also returns the topic's name if another topic has the plain name. The view records the owner. Throws
  // TransientError if no name is left.
  [[nodiscard]] const std::string& claim(Client& client, const std::string& plain, const std::string& topic);
  // Keeps other topics from claiming this one's name.
  void reserve(std::string_view topic) { reserved_.emplace(topic); }
  // Creates a view under the default name of a chosen collection, which need not exist yet.
  void create_view(Client& client, const std::string& collection) const;
  void drop_view(Client& client, const std::string& collection) const;

 private:
  const Settings& settings_;
  std::set<std::string> reserved_;
  std::map<std::string, std::string> chosen_;  // by default name
};

}  // namespace sluice::mongodb_sink
