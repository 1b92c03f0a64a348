// SPDX-License-Identifier: Apache-2.0
// Decides which change a request makes. The functions throw Refusal.
//
// After a restore or an import, the next id is the number of quarter seconds since the start of 2026. If the ids are already higher, they
// skip a million. If a backup without schemas is restored without `[registry_api]`, ids start at 1 again.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "runtime/modules/registry/server/state.hpp"

namespace sluice::registry {

inline constexpr std::size_t kSchemaTextBytesMax = 1U << 20;

// After a restore or an import, ids continue at a clock that advances by one per tick.
inline constexpr std::chrono::milliseconds kIdTick{250};
[[nodiscard]] std::int64_t id_clock();

struct Registration {
  std::string subject{};
  Content content{};
  bool normalize = false;
  Id id = 0;                  // 0: the registry chooses
  VersionNumber version = 0;  // likewise
};

// Removes the prefix of the default context, and refuses other contexts and invalid names.
[[nodiscard]] std::string checked_subject(std::string_view name);
// Refuses metadata and rules, which the registry would drop.
[[nodiscard]] Registration read_registration(const boost::json::object& from);

// Returns the id. `cluster` is the current cluster id.
Id register_schema(const State& state, Change& change, const Registration& wanted, std::string_view cluster);
[[nodiscard]] std::pair<VersionNumber, Version> look_up(const State& state, const Registration& wanted, bool with_deleted);
// Why the subject's compatibility level refuses the schema as a successor of `earlier`. Empty if it does not.
[[nodiscard]] std::vector<std::string> incompatibilities(const State& state, const Registration& wanted, const Versions& earlier);

VersionNumber delete_version(const State& state, Change& change, std::string_view subject, VersionNumber number, bool permanently);
std::vector<VersionNumber> delete_subject(const State& state, Change& change, std::string_view subject, bool permanently);

void check_writable(const State& state, std::string_view subject);
// Returns the level in upper case.
[[nodiscard]] std::string checked_level(std::string level);
void set_mode(const State& state, Change& change, std::string_view subject, std::string mode, bool force);

// Adds a version of another registry with its id and its text unchanged. Changes nothing if that version is already here.
void import_version(const State& state, Change& change, const Registration& wanted, bool deleted);

}  // namespace sluice::registry
