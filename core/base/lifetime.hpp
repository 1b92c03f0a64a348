// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

namespace sluice {

// Disarms callbacks that may run after their object is gone. The object holds a Lifetime and wraps each such callback with guard().
// The callbacks must run on the object's thread.
class Lifetime {
 public:
  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  // Returns a callable that forwards to `callback` until cancel() or the destructor has run.
  template <typename Callback>
  [[nodiscard]] auto guard(Callback callback) {
    if (!token_) token_ = std::make_shared<char>();
    return [token = std::weak_ptr(token_), callback = std::move(callback)](auto&&... arguments) mutable -> void {
      if (!token.expired()) callback(std::forward<decltype(arguments)>(arguments)...);
    };
  }
  // Disarms the callbacks guarded so far.
  void cancel() { token_.reset(); }

 private:
  std::shared_ptr<char> token_;
};

}  // namespace sluice
