// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/context.hpp>

namespace sluice::taps {

// The program's config. A program changes it to rotate a token, so its differences from the settings are kept in the secret state.
class StoredConfig {
 public:
  StoredConfig(std::string configured, Context& context);

  [[nodiscard]] const std::string& json() const { return current_; }
  // Whether running the program may spend a token of the settings.
  [[nodiscard]] bool has_refresh_token() const;
  [[nodiscard]] bool is_changed() const { return current_ != configured_; }

  // Applies the stored differences, once. Throws the errors of Context::secret_state.
  void load();
  void replace(std::string json);
  // Stores the differences unless they are stored. Throws an OutcomeError if it cannot.
  void save();

 private:
  Context& context_;
  std::string configured_;
  std::string current_;
  bool is_loaded_ = false;
  bool is_saved_ = true;
};

}  // namespace sluice::taps
