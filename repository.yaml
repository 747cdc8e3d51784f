# Home Assistant wants this file in a repository of add-ons. The add-on is docker/homeassistant.
name: MiniTrue
url: https://github.com/minitrue/minitrue
