// SPDX-License-Identifier: Apache-2.0
// A replica of a group whose others are played by the test.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <gmock/gmock.h>

#include "core/node/replication/open_replica.hpp"
#include "tests/unit/core/node/host_fixture.hpp"

namespace sluice::node {

// Remembers what it was given.
class RecordingLinks final : public ReplicaLinks {
 public:
  void send(vsr::ReplicaIndex to, const vsr::Message& message, const Cargo& cargo) override {
    sent.push_back({to, message, {cargo.bytes.begin(), cargo.bytes.end()}});
  }
  // How many of that kind there are.
  template <typename Body>
  [[nodiscard]] std::size_t count() const {
    return static_cast<std::size_t>(
        std::ranges::count_if(sent, [](const Sent& one) { return std::holds_alternative<Body>(one.message.body); }));
  }

  struct Sent {
    vsr::ReplicaIndex to;
    vsr::Message message;  // without what it points to
    ByteVector cargo;
  };
  std::vector<Sent> sent;
};

class GroupPeersTest : public HostFixture {
 protected:
  // One of three, in a new group whose first primary is replica 0.
  void start(std::uint8_t self) {
    host_.reset();
    seat_.self = vsr::ReplicaIndex(self);
    auto opened = open_replica(storage_, queue_, options_, states_.log(), seat_);
    ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
    host_.emplace(std::move(opened->log), machine_, clock_, states_.start(witness_),
                  std::make_unique<GroupPeers>(links_, std::move(opened->found), std::move(opened->transfers)));
  }
  void propose(const std::string& payload) {
    host_->propose(batch_of(payload), true, [this](Result<Proposed> outcome) { outcomes_.push_back(std::move(outcome)); });
  }
  void hear(std::uint8_t from, const decltype(vsr::Message::body)& body, Bytes cargo = {}, View view = {}) {
    const auto bytes = std::make_shared<const ByteVector>(cargo.begin(), cargo.end());
    host_->receive({.from = vsr::ReplicaIndex(from), .view = view, .body = body}, {*bytes, bytes});
  }
  void pass(std::chrono::milliseconds time) {
    clock_.advance(time);
    host_->tick();
  }
  [[nodiscard]] std::vector<std::string> codes() const {
    std::vector<std::string> out;
    for (const auto& outcome : outcomes_) out.emplace_back(outcome ? "done" : outcome.error().code());
    return out;
  }
  // The first entry of the group, as its primary would send it.
  static entry::SharedEntry first_entry(const std::string& payload) {
    return batch_of(payload).stamp({.group = GroupId(1),
                                    .incarnation = Incarnation(1),
                                    .op = Op(1),
                                    .parent = entry::root_identity(GroupId(1), Incarnation(1)),
                                    .commit = Op(0),
                                    .view = View(0),
                                    .base_offset = Offset(0),
                                    .timestamp = TimestampUs(1),
                                    .must_sync = true,
                                    .first_of_segment = true});
  }

  // The one after it.
  static entry::SharedEntry second_entry(const entry::SharedEntry& first, bool begins_segment) {
    return batch_of("two").stamp({.group = GroupId(1),
                                  .incarnation = Incarnation(1),
                                  .op = Op(2),
                                  .parent = first.header().identity,
                                  .commit = Op(1),
                                  .view = View(0),
                                  .base_offset = Offset(1),
                                  .timestamp = TimestampUs(2),
                                  .must_sync = true,
                                  .first_of_segment = begins_segment});
  }

  // One of three whose primary has sent it an entry.
  void start_with_an_entry() {
    start(1);
    const entry::SharedEntry one = first_entry("one");
    hear(0, vsr::Prepare{vsr::header_of(one.header()), Op(0)}, one.view.bytes());
    queue_.run_all();
    ASSERT_EQ(host_->log().acknowledged_op(), Op(1));
  }
  void hear_both(const decltype(vsr::Message::body)& body, View view = {}) {
    for (std::uint8_t other = 0; other < 3; ++other) {
      if (vsr::ReplicaIndex(other) != seat_.self) hear(other, body, {}, view);
    }
  }
  // Both others have everything so far, whatever the disk here has.
  void acknowledge_all() { hear_both(vsr::PrepareOk{host_->replica().head()}); }

  ReplicaSeat seat_{.self = {}, .quorums = *vsr::Quorums::of(3), .always_synced = true};
  log::LogOptions options_ = options();
  storage::WitnessCell* witness_ = nullptr;
  RecordingMachine machine_;
  RecordingLinks links_;
  std::optional<GroupHost> host_;
  std::vector<Result<Proposed>> outcomes_;
  std::optional<Result<void>> closed_;
};

}  // namespace sluice::node
