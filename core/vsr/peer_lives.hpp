// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/mutation.hpp"
#include "core/base/strong_type.hpp"
#include "core/vsr/ids.hpp"

namespace sluice::vsr {

using Generation = StrongInt<struct GenerationTag, std::uint64_t>;  // starts of a node on its disk, from 1

inline constexpr std::size_t kStartsRemembered = 16;

// The starts of a node, as its disk knows them: how many, and a random number for each of the newest. One counts from when its first
// connection to a peer stands, and is durable before anything is said there. So a node that starts again and again and meets nobody forgets
// nothing of what its peers know of it. Once it was refused it is refused for ever: else it would only have to start until what its peers
// know of it is too long ago.
class Life {
 public:
  Life() = default;
  // Restores a stored life. The nonce of generation g is at index g % kStartsRemembered.
  Life(Generation generation, const std::array<std::uint64_t, kStartsRemembered>& nonces) : generation_(generation), nonces_(nonces) {}

  void begin(std::uint64_t nonce) {
    generation_ = generation_.next();
    nonces_.at(generation_.value() % kStartsRemembered) = nonce;
  }
  [[nodiscard]] Generation generation() const { return generation_; }
  [[nodiscard]] std::uint64_t nonce(Generation of) const { return nonces_.at(of.value() % kStartsRemembered); }
  // A peer does not know this disk. Durable before the process ends; only an empty disk, and joining anew, ends it.
  void refuse() { refused_ = !SLUICE_MUTATED(kVsrRefusalForgotten); }
  [[nodiscard]] bool refused() const { return refused_; }
  // Whether this disk was there at that start; one that is too long ago is taken for its own.
  [[nodiscard]] bool knows(Generation start, std::uint64_t nonce) const {
    return start <= generation_ && (generation_ - start >= kStartsRemembered || this->nonce(start) == nonce);
  }

 private:
  Generation generation_;
  std::array<std::uint64_t, kStartsRemembered> nonces_{};
  bool refused_ = false;
};

// The newest start of each peer that this node has met; durable before the peer is answered. A peer whose disk does not know that start
// runs on one of another time, or on a copy beside another process: nothing of it is believed, and nothing is told to it but that. It has
// to join anew, as one that lost everything.
class PeerLives {
 public:
  // Whether a connection of this life may be.
  [[nodiscard]] bool admit(ReplicaIndex peer, const Life& life) {
    Start& newest = newest_.at(peer.value());
    if (life.refused()) return false;
    if (!life.knows(newest.generation, newest.nonce) && !SLUICE_MUTATED(kVsrRolledBackAdmitted)) return false;
    newest = start_of(life);
    return true;
  }
  // It joins anew, on this disk, and whatever other disk there may be of it still is refused from now on.
  void renew(ReplicaIndex peer, const Life& life) { newest_.at(peer.value()) = start_of(life); }
  [[nodiscard]] Generation newest(ReplicaIndex peer) const { return newest_.at(peer.value()).generation; }

 private:
  struct Start {
    Generation generation;
    std::uint64_t nonce = 0;
  };
  static Start start_of(const Life& life) { return {.generation = life.generation(), .nonce = life.nonce(life.generation())}; }

  std::array<Start, kReplicasMax> newest_{};
};

}  // namespace sluice::vsr
