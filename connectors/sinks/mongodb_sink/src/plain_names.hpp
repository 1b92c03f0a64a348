// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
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
  // Creates a view under the default name of a chosen collection, which need not exist yet.
  void create_view(Client& client, const std::string& collection) const;
  void drop_view(Client& client, const std::string& collection) const;

 private:
  const Settings& settings_;
  std::map<std::string, std::string> chosen_;  // by default name
};

}  // namespace sluice::mongodb_sink
