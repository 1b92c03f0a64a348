// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/api/http/access/role.hpp"

namespace sluice::http {

// The keys that a server accepts. An empty set accepts no request.
class ApiKeys {
 public:
  using Digest = std::array<unsigned char, 32>;
  struct Key {
    std::string name{};
    Role role = Role::kAnonymous;
    Digest digest{};
  };

  void add(std::string name, Role role, std::string_view secret);

  // Returns the key in an Authorization header ("Bearer KEY"), or null. Compares SHA-256 digests in constant time, so timing reveals
  // neither the contents nor the length of a key.
  [[nodiscard]] const Key* authenticate(std::string_view authorization) const;

 private:
  std::vector<Key> keys_;
};

}  // namespace sluice::http
