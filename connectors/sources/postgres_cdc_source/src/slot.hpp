// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "cdc_state.hpp"

namespace sluice::postgres {

// The replication slot, and the history of the server that has it.
//
// In a Sluice cluster, a frozen or unreachable node holds the slot until wal_sender_timeout (60 s by default) expires.
class Slot {
 public:
  // Throws if the server cannot decode its WAL for this user.
  Slot(const CdcConfig& config, const Context& context, Connection& sql);

  // Throws if the slot cannot deliver exactly the changes after the state's position. Returns the LSN at which the server left the stored
  // timeline, or 0 if it has not.
  std::uint64_t check(const CdcState& state);
  // For a connector without a state. Throws if the slot exists and another connector may depend on it.
  void require_available();
  // Creates the slot if it is missing, and returns its confirmed LSN. Throws as require_available() does.
  [[nodiscard]] std::uint64_t ensure();
  // Claims the slot of a state that has passed check(). A state of an earlier release comes without a claim.
  void keep_claim();
  void enable_failover();

  // A standby can change its timeline at any moment, so it is asked again.
  [[nodiscard]] Timeline timeline();
  [[nodiscard]] const std::string& system_id() const { return system_id_; }
  [[nodiscard]] bool standby() const { return standby_; }
  [[nodiscard]] std::uint64_t wal_end();

 private:
  // A brief connection skips the session's setup, because it only identifies the server.
  [[nodiscard]] Connection& replication(bool is_brief = false);
  void identify();
  [[nodiscard]] std::optional<std::uint64_t> confirmed_lsn();
  [[nodiscard]] Secret claim() const;
  // Does nothing unless the slot has a generated name.
  void store_claim(const Secret& value);
  [[nodiscard]] bool wants_failover() const;

  const CdcConfig& config_;
  const Context& context_;
  Connection& sql_;
  std::optional<Connection> replication_;  // stays open only on a standby
  bool standby_ = false;
  std::string system_id_;
  Timeline timeline_;
  std::vector<std::pair<Timeline, std::uint64_t>> ancestors_;  // each with its end
};

}  // namespace sluice::postgres
