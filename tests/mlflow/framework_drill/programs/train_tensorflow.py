"""Train a poor and a good Keras classifier with autologging. Usage: train_tensorflow.py NAME"""

import sys
import time

import mlflow
import tensorflow as tf
from sklearn.datasets import load_digits
from sklearn.model_selection import train_test_split

images, labels = load_digits(return_X_y=True)
X, X_test, y, y_test = train_test_split((images / 16).astype("float32"), labels, random_state=0)
holdout = mlflow.data.from_numpy(X_test, targets=y_test, name="holdout")
tf.keras.utils.set_random_seed(0)
mlflow.tensorflow.autolog(registered_model_name=sys.argv[1], log_input_examples=True)
# As in a real training, the last epoch ends long after autologging has created the model.
slow_epochs = tf.keras.callbacks.LambdaCallback(on_epoch_begin=lambda *_: time.sleep(2))

for learning_rate in (1e-6, 0.02):
    layers = [tf.keras.Input((64,)), tf.keras.layers.Dense(10, activation="softmax")]
    model = tf.keras.Sequential(layers)
    optimizer = tf.keras.optimizers.Adam(learning_rate)
    model.compile(optimizer, "sparse_categorical_crossentropy", metrics=["accuracy"])
    with mlflow.start_run():
        model.fit(X, y, epochs=5, validation_split=0.1, verbose=0, callbacks=[slow_epochs])
        _, accuracy = model.evaluate(X_test, y_test, verbose=0)
        model_id = mlflow.last_logged_model().model_id
        mlflow.log_metric("accuracy", accuracy, model_id=model_id, dataset=holdout)
