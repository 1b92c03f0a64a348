// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/api/http/access/role.hpp"
#include "runtime/api/http/access/scram.hpp"

namespace sluice::http {

// The keys that a server accepts. An empty set accepts no request.
class ApiKeys {
 public:
  using Digest = std::array<unsigned char, 32>;
  struct Key {
    std::string name{};
    Role role = Role::kAnonymous;
    Digest digest{};
    std::vector<std::string> streams{};      // empty: all streams
    std::array<ScramCredential, 2> scram{};  // by ScramHash

    [[nodiscard]] bool may_use(std::string_view stream) const;
  };

  [[nodiscard]] static Digest digest_of(std::string_view secret);

  void add(std::string name, Role role, std::string_view secret, std::vector<std::string> streams = {});
  // Lets the key that was added last log in with SCRAM.
  void add_scram(std::string_view secret);

  // Returns the key in an Authorization header ("Bearer KEY"), or null. Compares SHA-256 digests in constant time, so timing reveals
  // neither the contents nor the length of a key.
  [[nodiscard]] const Key* authenticate(std::string_view authorization) const;
  // Returns the key with this name and secret, or null. Timing does not reveal whether the name exists.
  [[nodiscard]] const Key* authenticate(std::string_view name, std::string_view secret) const;
  // Authenticates nobody. Returns null if there is no such key.
  [[nodiscard]] const Key* find_by_name(std::string_view name) const;

 private:
  [[nodiscard]] const Key* find_by_secret(std::string_view secret) const;

  std::vector<Key> keys_;
};

}  // namespace sluice::http
