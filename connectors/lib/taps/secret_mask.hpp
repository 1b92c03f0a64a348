// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::taps {

// Masks credentials in a program's output. The host knows `config` only as a whole, and not the escaped forms that a program prints.
class SecretMask {
 public:
  // Also adds the secret's single lines and its escaped forms.
  void add(std::string_view secret);
  // Adds the values whose names suggest a credential, and the passwords in URLs.
  void add_config(JsonValue value, bool is_secret = false);
  // Masks first and then cuts the text to `bytes_max`, so that no part of a secret remains.
  [[nodiscard]] std::string apply(std::string_view text, std::size_t bytes_max) const;

 private:
  std::set<std::string> secrets_;
};

}  // namespace sluice::taps
