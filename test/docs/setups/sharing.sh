set_up() {
  practice_cluster
  stand_in send-invoice true
  stand_in render-video true
}
