// SPDX-License-Identifier: Apache-2.0
// The versions of one connector as the store holds them. Format: docs/internals/catalog-format.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.hpp"
#include "runtime/config/encryption/secret_keys.hpp"
#include "runtime/store/definition_store.hpp"

namespace sluice::definitions {

enum class ManagedBy : std::uint8_t { kFile, kApi, kProvider };
[[nodiscard]] std::string_view to_string(ManagedBy managed_by);

struct Version {
  std::uint64_t number = 0;
  TimestampUs stored_at{};
  std::uint64_t rollback_of = 0;  // the version that this one restores, or 0
  std::string toml{};             // not masked; a ciphertext while the history is encrypted
};

// A note is opaque text that the writer of a version keeps with it, and may hold secrets. It is stored as a comment in the TOML, so every
// release encrypts, copies and otherwise ignores it. An empty note is none.
[[nodiscard]] std::string with_note(const std::string& toml, std::string_view note);
[[nodiscard]] std::string note_of(const Version& decrypted);
// The name of the connector's job is such a comment too. Each version inherits it from the one before.
[[nodiscard]] std::string with_job(const std::string& toml, std::string_view job);
[[nodiscard]] std::string job_of(const Version& decrypted);

struct History {
  std::uint64_t revision = 0;  // in the store, when it was read
  ManagedBy managed_by = ManagedBy::kApi;
  std::vector<Version> versions{};  // newest first; the first is active
  bool is_encrypted = false;

  [[nodiscard]] std::uint64_t active_number() const { return versions.empty() ? 0 : versions.front().number; }
  // Empty unless the history is encrypted.
  [[nodiscard]] std::string_view key_id() const {
    return is_encrypted && !versions.empty() ? config::SecretKeys::key_id_of(versions.front().toml) : std::string_view();
  }
};

// Does not decrypt. An empty document has no versions. Errors: base.decode.
[[nodiscard]] Result<History> decode_history(const std::string& key, const store::StoredDefinition& stored);
// Does not decrypt. An unknown key has no versions. Errors: base.decode, and those of the store.
[[nodiscard]] Result<History> read_history(store::DefinitionStore& store, const std::string& key);
// Returns a history that is not encrypted as it is. Errors: config::SecretErrc.
[[nodiscard]] Result<History> decrypt_history(const config::SecretKeys& keys, const std::string& key, History history);
// Encrypts a decrypted history with the active key, if there is one. Drops the oldest versions beyond the limits. Without versions it
// deletes the connector. Errors: kVersionConflict.
[[nodiscard]] Result<void> write_history(store::DefinitionStore& store, const config::SecretKeys& keys, const std::string& key,
                                         const History& history);

}  // namespace sluice::definitions
